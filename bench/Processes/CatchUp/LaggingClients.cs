using System.Collections.Concurrent;
using System.Globalization;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;

namespace OpSync.Bench.Processes.CatchUp;

/// <summary>
/// The lagging clients, in a process of their own so that their work does not queue before the client at the tip. They hold
/// their first payload until the start, so that all catch up at once.
/// </summary>
/// <remarks>
/// <code>
/// input                    output
/// block HASH                                                       for each block, from height 1
/// client HEAD WORK         the client's URL
/// start
/// status                   clients without a payload, lowest head, executed payloads
/// </code>
/// </remarks>
internal sealed class LaggingClients : IDisposable
{
    public const string Command = "lagging-clients";

    private readonly ChildProcess _process = ChildProcess.StartBenchmark(Command);

    public static int Run()
    {
        ConcurrentDictionary<string, BlockId> byHash = [];
        List<BlockId> blocks = [];
        List<QuickEngine> engines = [];
        TaskCompletionSource start = new(TaskCreationOptions.RunContinuationsAsynchronously);
        long payloads = 0;
        while (Console.ReadLine() is { } line)
        {
            switch (line.Split(' '))
            {
                case ["block", string text] when Hash32.TryParse(text, out Hash32 hash):
                    blocks.Add(byHash[text] = new BlockId((ulong)blocks.Count + 1, hash));
                    break;
                case ["client", string head, string work]:
                    engines.Add(new QuickEngine(SampleChainOptions.DefaultChainId, blocks[(int)Parse(head) - 1], byHash)
                    {
                        Work = TimeSpan.FromMilliseconds(Parse(work)),
                        Start = start.Task,
                        BlockGot = _ => Interlocked.Increment(ref payloads),
                    });
                    Console.WriteLine(engines[^1].Url);
                    break;
                case ["start"]:
                    start.SetResult();
                    break;
                default:
                    int waiting = engines.Count(static e => !e.HasPayload);
                    Console.WriteLine($"{waiting} {engines.Min(static e => e.Head.Number)} {Interlocked.Read(ref payloads)}");
                    break;
            }
        }

        return 0;
    }

    public void AddBlock(BlockId block) => _process.Input.WriteLine($"block {block.Hash}");

    /// <returns>The client's URL.</returns>
    public string AddClient(ulong head, int work) => Query($"client {head} {work}");

    public void Start() => _process.Input.WriteLine("start");

    /// <returns>Whether each client has received a payload, the lowest head, and the number of executed payloads.</returns>
    public (bool HavePayloads, ulong LowestHead, long Payloads) GetStatus()
    {
        long[] numbers = Array.ConvertAll(Query("status").Split(' '), Parse);
        return (numbers[0] == 0, (ulong)numbers[1], numbers[2]);
    }

    public void Dispose() => _process.Dispose();

    private static long Parse(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private string Query(string line)
    {
        _process.Input.WriteLine(line);
        return _process.Output.ReadLine() ?? throw new IOException("The clients' process exited early.");
    }
}
