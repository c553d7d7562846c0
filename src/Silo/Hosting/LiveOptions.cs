using Microsoft.Extensions.Options;

namespace OpSync.Silo.Hosting;

/// <summary>Options that change while the silo runs: whoever asks gets the present ones.</summary>
internal sealed class LiveOptions<T>(Func<T> current) : IOptions<T>
    where T : class
{
    public T Value => current();
}
