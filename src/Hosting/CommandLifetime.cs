using Microsoft.Extensions.Hosting;

namespace OpSync.Hosting;

/// <summary>Leaves signals to the command, which starts and stops the host. The usual lifetime hears them too, and ends a
/// start as if it had failed.</summary>
internal sealed class CommandLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
