using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace OpSync.Hosting;

/// <summary>The parts of a process that run in the background. Each goes on until the process stops. If one ends before, the
/// process would live on half: so it ends, and whoever watches over it starts it anew.</summary>
internal static class BackgroundServiceSupervisor
{
    /// <summary>Waits until the process stops by its own doing.</summary>
    /// <returns>Why, for people.</returns>
    public static async Task<string> WaitForExitAsync(WebApplication app, CancellationToken cancellationToken)
    {
        BackgroundService[] services =
        [
            .. app.Services.GetServices<IHostedService>().OfType<BackgroundService>()
                .Where(static p => p.GetType().FullName!.StartsWith("OpSync.", StringComparison.Ordinal)),
        ];
        TaskCompletionSource stopRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration = app.Lifetime.ApplicationStopping.Register(stopRequested.SetResult);
        Task[] running = [.. services.Select(static p => p.ExecuteTask).OfType<Task>()];
        await Task.WhenAny([stopRequested.Task, .. running]).WaitAsync(cancellationToken);
        return Array.Find(services, static p => p.ExecuteTask is { IsCompleted: true }) is not { } ended
            ? "A part of it has told the service to end. Its log says why."
            : $"{ended.GetType().Name} has ended, and the service with it: "
                + (ended.ExecuteTask!.Exception?.GetBaseException().Message ?? "nobody has stopped it.");
    }
}
