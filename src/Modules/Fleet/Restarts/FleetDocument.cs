using System.Text.Json.Serialization.Metadata;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.Modules.Fleet.Restarts;

/// <summary>Persisted state of the fleet grain.</summary>
internal sealed record FleetDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => FleetDocumentJson.Default.FleetDocument;

    /// <summary>The fleet-wide rolling restart and its progress; or null.</summary>
    public RollingRestartState? Order { get; init; }

    /// <summary>The rolling restarts of single chains; null if there are none. Versions up to 0.4.0 discard them.</summary>
    public IReadOnlyDictionary<ulong, RollingRestartState>? ChainOrders { get; init; }

    /// <summary>Wall-clock restart time of each client that was stuck.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> Restarts { get; init; } = new Dictionary<string, DateTimeOffset>();

    /// <summary>The fleet-wide pause, or null.</summary>
    public FleetPause? Pause { get; init; }

    /// <summary>Names of the drained nodes; null if there never was one.</summary>
    public string[]? Drained { get; init; }

    /// <inheritdoc cref="RollingRestartReport.MovedDrains"/>
    public string[]? MovedDrains { get; init; }

    /// <summary>The decisions for clients that have left the configuration, which apply again if they return.</summary>
    public FormerClient[]? FormerClients { get; init; }

    /// <summary>
    /// The node that has received a client's decisions, by the client's key. A silo with an older file may list the client under
    /// another name.
    /// </summary>
    public Dictionary<string, string>? Holders { get; init; }

    /// <summary>The assignments of the last edit, until every node has stored its own; otherwise null.</summary>
    public PendingAssignment[]? Assignments { get; init; }

    public long Epoch { get; set; }
}

/// <summary>A client that no node has.</summary>
/// <param name="Name">The name of its removed node; null if that name has had another client since.</param>
internal sealed record FormerClient(string? Name, ClientDecisions Decisions);

/// <summary>The arguments of <see cref="INodeGrain.Assign"/> for one node.</summary>
internal sealed record PendingAssignment(string Name, ClientDecisions Decisions, DateTimeOffset Replaces);

/// <summary>A fleet-wide pause.</summary>
/// <param name="Names">Nodes to which the pause has been applied. One that is resumed individually stays resumed.</param>
/// <param name="Begun">Start time; null if written by an older version.</param>
/// <param name="IsApart">
/// False if an older version started it, in which case each node recorded it as an individual pause.
/// </param>
internal sealed record FleetPause(
    DateTimeOffset Until, string Why, string[] Names, DateTimeOffset? Begun = null, bool IsApart = false);
