using System.Net;
using System.Runtime.CompilerServices;

namespace OpSync.TestKit;

/// <summary>Test timeouts and polling.</summary>
internal static class TestTime
{
    private const int SpinsMax = 20;

    /// <summary>
    /// Timeout for an expected event. It expires only on a failure, so it is far above what a busy machine needs.
    /// </summary>
    public static readonly TimeSpan Max = TimeSpan.FromMinutes(4);

    /// <summary>
    /// Time after which a test is canceled, or a fixture fails. It is above <see cref="Max"/>, whose failures say more, and below
    /// <c>VSTestBlameHangTimeout</c> in Directory.Build.props, which ends the process.
    /// </summary>
    public static readonly TimeSpan Hang = 2 * Max;

    /// <summary>
    /// A limit on real time that the product should meet. Only the release run applies it. Other runs share their cores with
    /// builds, so they use <see cref="Max"/>.
    /// </summary>
    public static TimeSpan Deadline(int seconds) => Rounds.AreMany ? TimeSpan.FromSeconds(seconds) : Max;

    /// <summary>Polls an in-memory condition, at first without delays, for events that take only a few continuations.</summary>
    /// <param name="step">Runs after each failed check, for example to advance a fake clock.</param>
    /// <param name="description">Text for the timeout message.</param>
    public static async Task SpinUntilAsync(
        Func<bool> condition, Action? step = null, [CallerArgumentExpression(nameof(condition))] string description = "")
    {
        long started = TimeProvider.System.GetTimestamp();
        for (int spins = 0; !condition(); spins++)
        {
            Xunit.TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
            if (TimeProvider.System.GetElapsedTime(started) >= Max) Xunit.Assert.Fail($"Timed out waiting for {description}");
            step?.Invoke();

            // Spinning any longer takes the core from the awaited work.
            if (spins < SpinsMax) await Task.Yield();
            else await Task.Delay(1, Xunit.TestContext.Current.CancellationToken);
        }
    }

    /// <summary>Polls until the result is as expected, and returns that result.</summary>
    /// <remarks>A 503 does not end the wait: a busy machine can cause one, and the API asks clients to retry.</remarks>
    /// <param name="ask">Polls once.</param>
    /// <param name="isSo">Returns whether a result is as expected.</param>
    /// <param name="tell">Formats the last result for the timeout message.</param>
    public static async Task<T> UntilAsync<T>(Func<Task<T>> ask, Func<T, bool> isSo, Func<T, string>? tell = null)
    {
        long started = TimeProvider.System.GetTimestamp();
        while (true)
        {
            try
            {
                T answer = await ask();
                if (isSo(answer)) return answer;
                if (Waited() >= Max) Xunit.Assert.Fail(tell?.Invoke(answer) ?? $"{answer}");
            }
            catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.ServiceUnavailable && Waited() < Max)
            {
                Xunit.TestContext.Current.TestOutputHelper?.WriteLine($"A poll got a 503 after {Waited().TotalSeconds:F0} s.");
            }

            // Back off over time: polling a service 50 times a second costs it a quarter of a core.
            int pause = (int)Math.Clamp(Waited().TotalMilliseconds / 8, 20, 200);
            await Task.Delay(pause, Xunit.TestContext.Current.CancellationToken);
        }

        TimeSpan Waited() => TimeProvider.System.GetElapsedTime(started);
    }
}
