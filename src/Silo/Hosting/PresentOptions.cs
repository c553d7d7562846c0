using Microsoft.Extensions.Options;

namespace OpSync.Silo.Hosting;

/// <summary>Options that change while the silo runs: whoever asks gets the present ones.</summary>
internal sealed class PresentOptions<T>(Func<T> now) : IOptions<T>
    where T : class
{
    public T Value => now();
}
