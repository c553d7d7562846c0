using System.Text.Json.Serialization;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Nodes;

/// <summary>Receives the heartbeats of the other instance of the HA pair. Stateless, with the key 0.</summary>
[Alias("opsync.IPairHeartbeatGrain"), Version(1)]
public interface IPairHeartbeatGrain : IGrainWithIntegerKey
{
    /// <summary>Records a heartbeat.</summary>
    /// <returns>This instance's heartbeat; null if it sends none, because it is a cluster or has no pair.</returns>
    [Alias("exchange")]
    Task<PairHeartbeat?> Exchange(PairHeartbeat heartbeat);
}

/// <summary>States which clients an instance of an HA pair owns.</summary>
/// <remarks>Sent between grains and serialized to JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.pair-heartbeat")]
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
public sealed record PairHeartbeat
{
    /// <summary>Far above any real term, and far enough below an overflow.</summary>
    private const long TermMax = 1L << 52;

    private const int RunLengthMax = 64;

    /// <summary>Run ID of the sender, which changes on every start.</summary>
    [Id(0)] public required string Run { get; init; }

    /// <summary>Microseconds on the sender's monotonic clock. It rises with each heartbeat of a run.</summary>
    [Id(1)] public required long SentAt { get; init; }

    /// <summary>The run ID in the last heartbeat that the sender has received, or null.</summary>
    [Id(2)] public string? EchoRun { get; init; }

    /// <summary>The send time in that heartbeat. It limits the age of this one without synchronized clocks.</summary>
    [Id(3)] public long EchoSentAt { get; init; }

    /// <summary>The clients that the sender may drive. It has released all others.</summary>
    [Id(4)] public required PairClientState[] Clients { get; init; }

    /// <summary>False if the JSON had a null or an implausible value.</summary>
    public bool IsValid() => this is { Run.Length: > 0 and <= RunLengthMax, Clients: not null }
        && Array.TrueForAll(Clients, static client => client is { Name: not null, Term: >= 0 and <= TermMax, CallMs: >= 0 });
}

/// <summary>An instance's state for one execution client.</summary>
[GenerateSerializer, Immutable, Alias("opsync.pair-client")]
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
public sealed record PairClientState
{
    /// <summary>Name of the node.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>The highest term that the instance has claimed or accepted.</summary>
    [Id(1)] public required long Term { get; init; }

    /// <summary>True if it owns the client.</summary>
    [Id(2)] public required bool Owns { get; init; }

    /// <summary>The program that advances the client.</summary>
    [Id(3), JsonConverter(typeof(EnumText<ClientDriver>))] public required ClientDriver Driver { get; init; }

    /// <summary>True if the client responded to its last poll.</summary>
    [Id(4)] public required bool Reaches { get; init; }

    /// <summary>The blocks that it has for the client.</summary>
    [Id(5), JsonConverter(typeof(EnumText<BlockSupply>))] public required BlockSupply Supply { get; init; }

    /// <summary>Height of the safe head that it can send; 0 if it has none.</summary>
    [Id(6)] public required ulong Safe { get; init; }

    /// <summary>Milliseconds for which its pending call to the client has lasted.</summary>
    [Id(7), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public int CallMs { get; init; }

    /// <summary>The open failover from the client's op-node, or null.</summary>
    [Id(8), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public FailoverReport? Failover { get; init; }
}
