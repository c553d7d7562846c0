using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace OpSync.Hosting;

/// <summary>
/// Supervises the background services, which must run until the process stops. If one ends early, the process exits so that its
/// supervisor restarts it, instead of running partially.
/// </summary>
internal static class BackgroundServiceSupervisor
{
    /// <summary>Waits until the process initiates its own shutdown.</summary>
    /// <returns>A human-readable reason.</returns>
    public static async Task<string> WaitForExitAsync(WebApplication app, CancellationToken cancellationToken)
    {
        BackgroundService[] services =
        [
            .. app.Services.GetServices<IHostedService>().OfType<BackgroundService>()
                .Where(static p => p.GetType().FullName!.StartsWith("OpSync.", StringComparison.Ordinal)),
        ];
        TaskCompletionSource stopRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration =
            app.Lifetime.ApplicationStopping.Register(stopRequested.SetResult);
        Task[] running = [.. services.Select(static p => p.ExecuteTask).OfType<Task>()];
        await Task.WhenAny([stopRequested.Task, .. running]).WaitAsync(cancellationToken);
        return Array.Find(services, static p => p.ExecuteTask is { IsCompleted: true }) is not { } ended
            ? "A component requested a shutdown. See the log for the cause."
            : $"{ended.GetType().Name} has exited, so the service is shutting down: "
                + (ended.ExecuteTask!.Exception?.GetBaseException().Message ?? "no stop was requested.");
    }
}
