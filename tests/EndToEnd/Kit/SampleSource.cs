using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;

namespace OpSync.EndToEnd.Kit;

/// <summary>
/// A stub op-node that implements the trusted-source methods for the chain of a <see cref="Sequencer"/>. It can simulate a missed
/// hardfork by diverging from a given height.
/// </summary>
internal sealed class SampleSource : IAsyncDisposable
{
    private const ulong SafeLag = 5, FinalizedLag = 10;

    private readonly ChainSpec _chain;
    private readonly HttpListener _listener;
    private readonly Task _serving;
    private readonly Lock _lock = new();
    private readonly IEnumerator<SampleBlock> _blocks;
    private readonly List<L2BlockRef> _made = [];

    /// <summary>Starts the server on a free port.</summary>
    /// <param name="rollup">The rollup file written by the sequencer.</param>
    public SampleSource(string rollup, ulong milliseconds)
    {
        RollupConfig.TryRead(File.ReadAllBytes(rollup), out ChainSpec? chain, out _);
        _chain = chain!;
        _made.Add(new L2BlockRef(_chain.Genesis, default, _chain.GenesisTime, _chain.L1Genesis, 0));
        _blocks = new SampleChain(new SampleChainOptions
        {
            Profile = SampleProfile.Small,
            GenesisTime = _chain.GenesisTime,
            BlockMilliseconds = milliseconds,
        }).Blocks(long.MaxValue).GetEnumerator();
        Url = $"http://127.0.0.1:{FreePort.Find()}/";
        _listener = new HttpListener { Prefixes = { Url } };
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public string Url { get; }

    /// <summary>The first height at which it diverges from the sequencer, or null if it does not.</summary>
    public ulong? LostFrom { get; set; }

    /// <summary>Simulated clock skew, applied to the Date header of each response.</summary>
    public TimeSpan ClockAhead { get; set; }

    /// <summary>The height of the sequencer's latest block.</summary>
    public ulong Newest => _chain.ExpectedNumberAt((ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()) ?? 0;

    public async ValueTask DisposeAsync()
    {
        _listener.Close();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _blocks.Dispose();
    }

    /// <summary>Returns the sequencer's block at a height.</summary>
    public L2BlockRef At(ulong number)
    {
        lock (_lock)
        {
            while ((ulong)_made.Count <= number && _blocks.MoveNext())
            {
                BlockInfo facts = _blocks.Current.Facts;
                _made.Add(new L2BlockRef(facts.Id, facts.ParentHash, facts.Timestamp, _chain.L1Genesis, 0));
            }

            return _made[(int)number];
        }
    }

    private L2BlockRef OwnAt(ulong number)
    {
        L2BlockRef block = At(number);
        return LostFrom is null || number < LostFrom ? block : block with
        {
            Id = new BlockId(number, Other(block.Id.Hash)),
            ParentHash = number > LostFrom ? Other(block.ParentHash) : block.ParentHash,
        };
    }

    private static Hash32 Other(Hash32 hash) => Hash32.Parse("0xdead" + hash.ToString()[6..]);

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext context = await _listener.AcceptAsync();
            using JsonDocument call = await JsonDocument.ParseAsync(context.Request.InputStream);
            string answer = Answer(call.RootElement.GetProperty("method").GetString()!, call.RootElement.GetProperty("params"));
            context.Response.Headers["Date"] = $"{TimeProvider.System.GetUtcNow() + ClockAhead:R}";
            context.Response.Close(Encoding.UTF8.GetBytes($"{{\"jsonrpc\":\"2.0\",\"id\":1,{answer}}}"), willBlock: false);
        }
    }

    private string Answer(string method, JsonElement parameters)
    {
        ulong newest = Newest;
        switch (method)
        {
            case "optimism_syncStatus":
                ulong onL1 = _chain.L1Genesis.Number + newest;
                string l1 = $$"""
                    {"hash":"{{_chain.L1Genesis.Hash}}","number":{{onL1}},"parentHash":"{{default(Hash32)}}","timestamp":1}
                    """;
                string[] ofL1 = ["current_l1", "current_l1_finalized", "head_l1", "safe_l1", "finalized_l1"];
                IEnumerable<string> ofL2 = from head in ((string Name, ulong Lag)[])
                                           [("unsafe_l2", 1), ("safe_l2", SafeLag), ("finalized_l2", FinalizedLag)]
                                           select $"\"{head.Name}\":{Write(OwnAt(newest - Math.Min(newest, head.Lag)))}";
                return $"\"result\":{{{string.Join(',', ofL1.Select(n => $"\"{n}\":{l1}").Concat(ofL2))}}}";
            case "optimism_outputAtBlock":
                ulong number = ulong.Parse(
                    parameters[0].GetString().AsSpan(2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
                return $"\"result\":{{\"blockRef\":{Write(OwnAt(number))}}}";
            default:
                return $"\"error\":{{\"code\":-32601,\"message\":\"the method {method} does not exist/is not available\"}}";
        }
    }

    private static string Write(L2BlockRef block) => $$"""
        {"hash":"{{block.Id.Hash}}","number":{{block.Id.Number}},
        "parentHash":"{{block.ParentHash}}","timestamp":{{block.Timestamp}},
        "l1origin":{"hash":"{{block.L1Origin!.Value.Hash}}","number":{{block.L1Origin.Value.Number}}},"sequenceNumber":0}
        """;
}
