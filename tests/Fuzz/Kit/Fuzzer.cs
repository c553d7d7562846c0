using System.Diagnostics;
using System.Globalization;
using OpSync.TestKit;

namespace OpSync.Fuzz.Kit;

/// <summary>Runs a target on generated inputs, their mutations, and mutations of inputs that produced a new outcome.</summary>
internal static class Fuzzer
{
    /// <summary>Overrides the number of runs per target.</summary>
    public const string RunsVariable = "OPSYNC_FUZZ_RUNS";

    /// <summary>One input in hex, to be run instead of everything else.</summary>
    public const string InputVariable = "OPSYNC_FUZZ_INPUT";

    private const int RunsShort = 2_000;

    /// <summary>Maximum number of inputs kept for further mutation. Beyond it, a new input replaces a random one.</summary>
    private const int CorpusMax = 256;

    private const int VerdictsMax = 65_536;

    /// <summary>Attempts to make a failing input smaller.</summary>
    private const int ShrinkAttemptsMax = 2_000;

    /// <summary>
    /// Static constructors and pools allocate once, so only exceeding the limit this many times in a row is a failure.
    /// </summary>
    private const int AllocationAttempts = 3;

    /// <summary>Duration per target in a long run.</summary>
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Runs a target as many times as the environment specifies, and fails with an input that reproduces the fault.
    /// </summary>
    public static void Run(FuzzTarget target)
    {
        using Watchdog watchdog = new(target.Name);
        if (Environment.GetEnvironmentVariable(InputVariable) is { Length: > 0 } hex)
        {
            byte[] input = Convert.FromHexString(hex);
            watchdog.Begin(input);
            Verdict verdict = target.Run(input);
            Write($"{target.Name}: {(verdict.Accepted ? "accepted" : "refused")}, verdict {verdict.Code:x}");
            return;
        }

        Random random = Seeds.Create(NumberOf(target.Name));
        Mutator mutator = new(target);
        List<byte[]> corpus = [];
        HashSet<Verdict> seen = [];
        int usual = RunsShort / target.Cost, run = 0, accepted = 0;
        string? wanted = Environment.GetEnvironmentVariable(RunsVariable);
        if (!int.TryParse(wanted, CultureInfo.InvariantCulture, out int runs)) runs = usual;
        TimeSpan time = Rounds.AreMany && runs == usual ? Long : TimeSpan.Zero;
        long started = Stopwatch.GetTimestamp();
        for (; run < runs || Stopwatch.GetElapsedTime(started) < time; run++)
        {
            byte[] input = target.Generate(random);
            bool isValid = run % 4 == 0;
            if (!isValid)
            {
                byte[] start = corpus.Count > 0 && random.Next(2) == 0 ? corpus[random.Next(corpus.Count)] : input;
                input = mutator.Mutate(random, start, input);
            }

            Verdict verdict = Check(target, input, isValid, run, watchdog);
            if (verdict.Accepted) accepted++;
            if (seen.Count >= VerdictsMax || !seen.Add(verdict)) continue;
            if (corpus.Count < CorpusMax) corpus.Add(input);
            else corpus[random.Next(CorpusMax)] = input;
        }

        Write(string.Create(
            CultureInfo.InvariantCulture,
            $"{target.Name}: {run} runs, {accepted} accepted, {seen.Count} verdicts, "
                + $"{Stopwatch.GetElapsedTime(started).TotalSeconds:0.0} s"));
        Assert.True(
            run < usual || seen.Count >= target.VerdictsMin,
            $"{target.Name} reached {seen.Count} verdicts, not {target.VerdictsMin}.");
        Assert.True(run < usual || accepted < run, $"{target.Name} accepted everything.");
    }

    /// <summary>A seed that depends on the name only, on every machine.</summary>
    private static int NumberOf(string name) => name.Aggregate(17, (sum, c) => unchecked(sum * 31 + c));

    private static Verdict Check(FuzzTarget target, byte[] input, bool isValid, int run, Watchdog watchdog)
    {
        Exception? fault = Try(target, input, isValid, watchdog, out Verdict verdict);
        if (fault is null) return verdict;

        byte[] small = Shrink(target, input, isValid, fault, watchdog);
        fault = Try(target, small, isValid, watchdog, out _) ?? fault;
        Assert.Fail(
            $"""
             {target.Name} failed at run {run} ({Seeds.Describe(NumberOf(target.Name))}), with {small.Length} of {input.Length} bytes left after shrinking:
             {Convert.ToHexStringLower(small)}
             Replay: {InputVariable}=<these digits> dotnet test -c Release tests/Fuzz --filter "DisplayName~<this test>"
             {fault}
             """);
        return verdict;
    }

    private static Exception? Try(FuzzTarget target, byte[] input, bool isValid, Watchdog watchdog, out Verdict verdict)
    {
        watchdog.Begin(input);
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                verdict = target.Run(input);
                FuzzFailure.Unless(verdict.Accepted || !isValid, "a valid input was refused:", $"verdict {verdict.Code:x}");
                return null;
            }
            catch (FuzzFailure e) when (e.Kind == AllocationBound.Kind && attempt < AllocationAttempts)
            {
                // Retry.
            }
#pragma warning disable CA1031 // any exception from a decoder is a finding
            catch (Exception e)
#pragma warning restore CA1031
            {
                verdict = default;
                return e;
            }
        }
    }

    /// <summary>Removes progressively smaller chunks and zeroes bytes, as long as the same failure occurs.</summary>
    private static byte[] Shrink(FuzzTarget target, byte[] input, bool isValid, Exception fault, Watchdog watchdog)
    {
        if (isValid) return input;   // only the complete input is known to be valid
        int attempts = 0;
        for (int size = input.Length / 2; size > 0 && attempts < ShrinkAttemptsMax; size /= 2)
        {
            for (int at = 0; at + size <= input.Length && attempts < ShrinkAttemptsMax; attempts++)
            {
                byte[] smaller = [.. input.AsSpan(0, at), .. input.AsSpan(at + size)];
                if (Same(Try(target, smaller, isValid, watchdog, out _))) input = smaller;
                else at += size;
            }
        }

        return input;

        bool Same(Exception? other) => other is not null && other.GetType() == fault.GetType()
            && (other as FuzzFailure)?.Kind == (fault as FuzzFailure)?.Kind;
    }

    private static void Write(string line) => TestContext.Current.TestOutputHelper?.WriteLine(line);
}
