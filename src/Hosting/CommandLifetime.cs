using Microsoft.Extensions.Hosting;

namespace OpSync.Hosting;

/// <summary>
/// Leaves signal handling to the command, which starts and stops the host. The default lifetime also handles signals, and makes
/// an interrupted startup appear to have failed.
/// </summary>
internal sealed class CommandLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
