using Microsoft.Extensions.Options;

namespace OpSync.Silo.Hosting;

/// <summary>Options that support hot reload: each access returns the current value.</summary>
internal sealed class LiveOptions<T>(Func<T> current) : IOptions<T>
    where T : class
{
    public T Value => current();
}
