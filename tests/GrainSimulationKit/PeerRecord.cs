using System.Globalization;
using OpSync.Contracts.Fetching;

namespace OpSync.GrainSimulationKit;

/// <summary>A simulated peer and its request history. Survives restarts of the process under test.</summary>
internal sealed class PeerRecord(PeerPlan plan, Random random)
{
    /// <summary>The peer's current behavior.</summary>
    public PeerPlan Plan { get; set; } = plan;

    /// <summary>Source of its random delays and forgeries.</summary>
    public Random Random => random;

    /// <summary>The peer's rate limiter.</summary>
    public OpNodeServer Server { get; } = new(plan.Limits, plan.Background, random);

    public bool IsReachable { get; set; } = true;

    /// <summary>Whether the service has accepted the peer's address.</summary>
    public bool IsKnown { get; set; }

    /// <summary>Requests other than for blocks by number.</summary>
    public List<PeerRequest> Questions { get; } = [];

    /// <summary>Non-canonical blocks that the peer sent.</summary>
    public HashSet<OpSync.Codec.Primitives.BlockId> Lies { get; } = [];

    /// <summary>Number of requests admitted by the peer policy.</summary>
    public long Granted { get; set; }

    /// <summary>Number of requests per height.</summary>
    public Dictionary<(ulong Chain, ulong Number), int> Asked { get; } = [];

    /// <summary>Number of finished requests by outcome.</summary>
    public Dictionary<FetchOutcome, int> Ended { get; } = [];

    /// <summary>Requests sent.</summary>
    public int Requests { get; set; }

    /// <summary>Number of valid blocks that the peer sent.</summary>
    public long Blocks { get; set; }

    /// <summary>Number of penalties under a finalized anchor.</summary>
    public int Charges { get; set; }

    /// <summary>
    /// Number of invalid responses up to and including the peer's last request, that is, before it was isolated.
    /// </summary>
    public int BadUntilAside { get; set; }

    /// <summary>Describes the peer and its request outcomes.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Plan.Name}: {Requests} requests, {string.Join(", ", Ended.Select(e => $"{e.Value} {e.Key}"))}, {Charges} charges; "
            + $"{Plan.Latency.TotalMilliseconds} ms, {Plan.BytesPerSecond / 1e6:0} MB/s, "
            + $"refused {Server.Refused}, delayed {Server.Delayed}");

    /// <summary>Number of invalid responses: penalties from a range plus malformed payloads.</summary>
    public int Bad => Charges + Ended.GetValueOrDefault(FetchOutcome.Malformed);
}
