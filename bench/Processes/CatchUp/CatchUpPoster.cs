using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Bench.Processes.CatchUp;

/// <summary>
/// The baseline of a catch-up: holds every call in memory, and sends each client its blocks in order, with forkchoice updates as
/// often as OpSync. Its input has one line per block, from height 1, and one line with the URL and head of each client.
/// </summary>
internal sealed class CatchUpPoster(HttpClient http)
{
    public const string Command = "catch-up-poster";

    private readonly ConcurrentDictionary<ulong, TaskCompletionSource<Calls>> _blocks = new();

    public static async Task<int> RunAsync()
    {
        using HttpClient http = new() { Timeout = Timeout.InfiniteTimeSpan };
        using StreamReader input = new(Console.OpenStandardInput(), bufferSize: 1 << 20);
        CatchUpPoster poster = new(http);
        ulong top = 0;
        while (await input.ReadLineAsync() is { } line)
        {
            string[] parts = line.Split(' ', 2);
            if (line.StartsWith("http", StringComparison.Ordinal))
            {
                _ = poster.DriveAsync(parts[0], ulong.Parse(parts[1], CultureInfo.InvariantCulture));
            }
            else
            {
                Calls calls = new(Encoding.UTF8.GetBytes(parts[1]), PlainRun.WriteForkchoiceCall(parts[0]));
                poster.Block(++top).SetResult(calls);
            }
        }

        return 0;
    }

    private TaskCompletionSource<Calls> Block(ulong number) =>
        _blocks.GetOrAdd(number, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously));

    private async Task DriveAsync(string url, ulong head)
    {
        for (ulong number = head + 1; ; number++)
        {
            Calls calls = await Block(number).Task;
            await PlainRun.PostAsync(http, url, calls.Payload);
            bool isBatchEnd = (number - head) % EngineDriverOptions.ForkchoiceInterval == 0;
            if (isBatchEnd || !Block(number + 1).Task.IsCompleted) await PlainRun.PostAsync(http, url, calls.Forkchoice);
        }
    }

    private sealed record Calls(byte[] Payload, byte[] Forkchoice);
}
