namespace OpSync.TestKit;

/// <summary>How long tests wait. Compiled into each test project.</summary>
internal static class TestTime
{
    /// <summary>How long a test waits for something that has to happen. Only a fault lets it wait in vain, so this is far beyond
    /// what a busy machine takes.</summary>
    public static readonly TimeSpan Max = TimeSpan.FromMinutes(4);

    /// <summary>Asks again and again until the answer is as expected; gives that answer.</summary>
    /// <param name="ask">Asks once.</param>
    /// <param name="isSo">Whether an answer is as expected.</param>
    /// <param name="tell">Shows an answer in the message of a test that waited in vain.</param>
    public static async Task<T> UntilAsync<T>(Func<Task<T>> ask, Func<T, bool> isSo, Func<T, string>? tell = null)
    {
        long started = TimeProvider.System.GetTimestamp();
        for (T answer = await ask(); ; answer = await ask())
        {
            if (isSo(answer)) return answer;
            TimeSpan waited = TimeProvider.System.GetElapsedTime(started);
            if (waited >= Max) Xunit.Assert.Fail(tell?.Invoke(answer) ?? $"{answer}");

            // The pause grows with the wait: to ask a service 50 times a second takes a quarter of a core from it.
            await Task.Delay((int)Math.Clamp(waited.TotalMilliseconds / 8, 20, 200), Xunit.TestContext.Current.CancellationToken);
        }
    }
}
