namespace OpSync.Cli.Diagnostics;

/// <summary>Reports each check that a cancellation interrupts or prevents as unknown, so that the other results remain.</summary>
/// <param name="isEnabled">False to propagate the cancellation, as after Ctrl+C.</param>
internal sealed class CheckDeadline(bool isEnabled, CancellationToken cancellationToken)
{
    /// <param name="about">Display name of the check, in case it does not finish.</param>
    public async Task<CheckResult> RunAsync(string about, Func<Task<CheckResult>> check) =>
        (await RunManyAsync(about, async () => [await check()])).Single();

    /// <param name="about">Display name of the checks, in case they do not finish.</param>
    public async Task<IEnumerable<CheckResult>> RunManyAsync(string about, Func<Task<IEnumerable<CheckResult>>> checks)
    {
        try
        {
            // A later check would draw conclusions from the missing probe results.
            cancellationToken.ThrowIfCancellationRequested();
            return await checks().WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (isEnabled && cancellationToken.IsCancellationRequested)
        {
            return [CheckResult.Unknown(about, "the checks timed out, or the service is stopping.")];
        }
    }
}
