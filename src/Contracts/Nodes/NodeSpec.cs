using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Nodes;

/// <summary>A node's settings as an operator writes them. Validates and converts them for the file and for REST.</summary>
public sealed record NodeSpec
{
    /// <summary>The name of the default driver, with which OpSync is on standby while another one advances the client.</summary>
    public const string AnyDriver = "any";

    private const int QuotedLengthMax = 80;

    /// <summary>URL of the Engine API of an execution client; or null.</summary>
    public string? Engine { get; init; }

    /// <summary>URL of the RPC of an op-node; or null.</summary>
    public string? OpNode { get; init; }

    /// <summary>URL of the client's regular JSON-RPC endpoint; or null.</summary>
    public string? Rpc { get; init; }

    /// <summary>The head that the client follows; null for the tip.</summary>
    public string? Head { get; init; }

    /// <summary>The client's driver; null for <see cref="AnyDriver"/>.</summary>
    public string? Driver { get; init; }

    /// <summary>The sync mode; null for <c>consensus-layer</c>.</summary>
    public string? SyncMode { get; init; }

    /// <inheritdoc cref="NodeSetup.SkipsStartCheck"/>
    public bool SkipsStartCheck { get; init; }

    /// <summary>True if the service's observe mode overrides each driver that writes.</summary>
    public bool IsServiceObserving { get; init; }

    /// <summary>True if the only URL is <see cref="Rpc"/>.</summary>
    public bool HasOnlyRpc => this is { Engine: null, OpNode: null, Rpc: not null };

    /// <summary>The driver that takes effect; null for <see cref="AnyDriver"/>.</summary>
    public string? EffectiveDriver =>
        IsServiceObserving && !NodeSetup.IsReadOnlyDriver(Driver) ? NodeSetup.Observe : NormalizeDriver(Driver);

    /// <summary>Returns null for the names of the default head.</summary>
    public static string? NormalizeHead(string? head) => head is "newest" or "latest" ? null : head;

    /// <summary>Returns null for the default driver.</summary>
    public static string? NormalizeDriver(string? driver) => driver == AnyDriver ? null : driver;

    /// <summary>Returns all errors. A message never repeats a URL, which may contain a secret.</summary>
    public IEnumerable<NodeSpecError> Validate()
    {
        if (!HasOnlyRpc && Engine is null == OpNode is null)
        {
            const string text = "A node needs exactly one of engine (an execution client's Engine API) and opNode.";
            return [new NodeSpecError(null, "bad-node", text)];
        }

        (string? Setting, string Code, string? Message)[] checks =
        [
            (null, "bad-node", CheckDrivable()),
            ("engine", "bad-url", CheckUrl(Engine)),
            ("opNode", "bad-url", CheckUrl(OpNode)),
            ("rpc", "bad-url", CheckUrl(Rpc)),
            ("head", "bad-head", CheckHead()),
            ("driver", "bad-driver", CheckDriver()),
            ("syncMode", "bad-mode", CheckSyncMode()),
        ];
        return checks.Where(static c => c.Message is not null)
            .Select(static c => new NodeSpecError(c.Setting, c.Code, c.Message!));
    }

    /// <summary>Converts valid settings.</summary>
    /// <param name="jwtSecret">Secret of the Engine API; or null.</param>
    public NodeSetup ToSetup(ulong chainId, byte[]? jwtSecret) => new NodeSetup
    {
        ChainId = chainId,
        Kind = OpNode is null ? NodeKind.Engine : NodeKind.OpNode,
        Url = new Uri(Engine ?? OpNode ?? Rpc!).ToString(),
        JwtSecret = HasOnlyRpc ? null : jwtSecret,
        SyncMode = SyncModeText.Find(SyncMode ?? "") ?? NodeSyncMode.ConsensusLayer,
        SkipsStartCheck = SkipsStartCheck,
        Rpc = Rpc,
        Head = NormalizeHead(Head),
    }.WithDriver(EffectiveDriver);

    private static string? CheckUrl(string? url) =>
        url is null || NodeSetup.TryReadUrl(url, out _) ? null : "This is not an http, https, ws or wss URL.";

    private static string Quote(string value) => $"'{PlainText.ToPrintableAscii(value, QuotedLengthMax)}'";

    private string? CheckDrivable() => HasOnlyRpc && !NodeSetup.IsReadOnlyDriver(EffectiveDriver)
        ? "OpSync cannot drive a node that has only rpc. Add engine and jwtSecret, or set its driver to observe."
        : null;

    private string? CheckHead()
    {
        if (NormalizeHead(Head) is not { } head) return null;
        if (!NodeFollowDistance.TryParse(head, out _))
            return $"{Quote(head)} is not newest, safe, finalized, or a time up to 30 days such as 90m, 1h or 2d.";
        return OpNode is null ? null : "Only an execution client (engine) can follow a lagging head: an op-node reads L1 itself.";
    }

    private string? CheckDriver() => Driver switch
    {
        null or AnyDriver or NodeSetup.Observe => null,
        NodeSetup.Supernode or NodeSetup.SoleDriver =>
            OpNode is null ? null : "Only an execution client (engine) has a driver other than observe.",
        _ => $"{Quote(Driver)} is not {NodeSetup.Supernode}, {NodeSetup.SoleDriver}, observe or any. "
            + "Use any, the default, for a client that has its own op-node.",
    };

    private string? CheckSyncMode() => SyncMode is null || SyncModeText.Find(SyncMode) is not null
        ? null
        : $"{Quote(SyncMode)} is not consensus-layer or execution-layer.";
}

/// <summary>An error in a node's settings.</summary>
/// <param name="Setting">The setting's name in the file and in REST; null if the error concerns several.</param>
/// <param name="Code">The error code of the REST interface.</param>
/// <param name="Message">Human-readable description.</param>
public sealed record NodeSpecError(string? Setting, string Code, string Message);
