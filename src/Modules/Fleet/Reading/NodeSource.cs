using Microsoft.Extensions.Options;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Nodes;
using OpSync.Sync.Peers;

namespace OpSync.Modules.Fleet.Reading;

/// <summary>A snapshot of one of the fleet's execution clients, which determines what may be read from it.</summary>
/// <param name="Setup">The node's settings. They contain its JWT secret, so a snapshot exists only in memory.</param>
/// <param name="IsDraining">True while a rolling restart has taken the node out of service.</param>
internal sealed record NodeSource(
    NodeSetup Setup, NodeReport Report, bool IsDraining, IOptionsMonitor<ChainSpec> Spec, PeerPreference Order)
{
    /// <summary>Maximum age of the reported head. The client may have received the blocks of this period since.</summary>
    private static readonly TimeSpan HeadAgeMax = TimeSpan.FromSeconds(10);

    /// <summary>The reason why the node must not be read, as a phrase that follows its name; null if it may be.</summary>
    public string? Problem => Report switch
    {
        _ when IsDraining => "is being restarted",
        { IsSilent: true } => "is unreachable",
        { State: NodeState.Paused } => "is paused",
        { State: NodeState.Stopped or NodeState.Refusing } => "does not accept blocks",
        { HasSlowCall: true } or { IsStuck: true } => "is busy with an Engine API call",
        { Head: null } => "has not reported its head yet",
        _ => null,
    };

    /// <summary>Returns the age of this snapshot, which grows while the node's grain is unreachable.</summary>
    public Func<TimeSpan> Age { get; init; } = static () => TimeSpan.Zero;

    /// <summary>Height of the reported head.</summary>
    public ulong Head => Report.Head?.Number ?? 0;

    /// <summary>The highest block that the client may have by now.</summary>
    public ulong Highest => Head + Spec.CurrentValue.BlocksIn(HeadAgeMax + Age(), Head);

    /// <summary>The client's regular JSON-RPC port, or null if it is not configured.</summary>
    public BlockEndpoint? Rpc => Setup.Rpc is { } url ? new BlockEndpoint(new Uri(url), Order, []) : null;

    /// <summary>The client's Engine API port.</summary>
    public BlockEndpoint Engine =>
        new(new Uri(Setup.Url), Order, []) { JwtSecret = Setup.JwtSecret is { } secret ? new JwtSecret(secret) : null };

    /// <summary>True if a link that was set up for another snapshot is also right for this one.</summary>
    public bool HasSameLink(NodeSource other) =>
        Problem == other.Problem && Order == other.Order && Setup.ChainId == other.Setup.ChainId
        && Setup.Url == other.Setup.Url && Setup.Rpc == other.Setup.Rpc
        && Setup.JwtSecret.AsSpan().SequenceEqual(other.Setup.JwtSecret);
}
