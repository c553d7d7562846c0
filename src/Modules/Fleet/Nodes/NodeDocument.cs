using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Persisted state of a node grain.</summary>
internal sealed record NodeDocument : IDocument
{
    private bool _hasIndividualPause;   // written by this version or a later one

    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => FleetDocumentJson.Default.NodeDocument;

    /// <summary>Chain; 0 if the node was removed.</summary>
    public ulong ChainId { get; set; }

    public NodeKind Kind { get; set; }

    public string Url { get; set; } = "";

    public byte[]? JwtSecret { get; set; }

    public NodeSyncMode SyncMode { get; set; }

    public bool SkipsStartCheck { get; set; }

    /// <inheritdoc cref="NodeSetup.HasStartupGrace"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasStartupGrace { get; set; }

    /// <inheritdoc cref="NodeSetup.TakesNoTraffic"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesNoTraffic { get; set; }

    public bool IsConfigured { get; set; }

    /// <inheritdoc cref="NodeOverrides.WasAddedByCommand"/>
    public bool WasAddedByCommand { get; set; }

    /// <summary>Human-readable description of what the setup is missing; or null.</summary>
    [JsonPropertyName("Lacks")]
    public string? SetupProblem { get; set; }

    /// <summary>The regular JSON-RPC URL of an execution client, or null.</summary>
    public string? Rpc { get; set; }

    /// <summary>The configured lagging head at which the node is held; null for the tip.</summary>
    public string? KeptAt { get; set; }

    /// <summary>The node's pauses. The next nine properties are their stored form.</summary>
    [JsonIgnore]
    public NodePauseState Pause { get; set; } = new();

    [JsonPropertyName("Own")]
    public IndividualPause? Individual
    {
        get => Pause.Individual;
        set
        {
            if (value is null) return;
            Pause = Pause with { Individual = value };
            _hasIndividualPause = true;
        }
    }

    /// <summary>The pause of a document that has no <see cref="Individual"/> yet. It is read, but never written.</summary>
    [JsonPropertyName("IsPaused")]
    public bool LegacyIsPaused { set => ReadLegacyPause(Pause.Individual with { IsPaused = value }); }

    /// <inheritdoc cref="LegacyIsPaused"/>
    [JsonPropertyName("PausedAt")]
    public DateTimeOffset LegacyPausedAt { set => ReadLegacyPause(Pause.Individual with { At = value }); }

    /// <inheritdoc cref="LegacyIsPaused"/>
    [JsonPropertyName("PausedUntil")]
    public DateTimeOffset? LegacyPausedUntil { set => ReadLegacyPause(Pause.Individual with { Until = value }); }

    /// <inheritdoc cref="LegacyIsPaused"/>
    [JsonPropertyName("PausedFor")]
    public string LegacyPausedFor { set => ReadLegacyPause(Pause.Individual with { Why = value }); }

    public bool IsResumed { get => Pause.IsResumed; set => Pause = Pause with { IsResumed = value }; }

    public NodePause? PausedWithAll { get => Pause.Fleet; set => Pause = Pause with { Fleet = value }; }

    public DateTimeOffset? ExemptSince { get => Pause.ExemptSince; set => Pause = Pause with { ExemptSince = value }; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsPauseMoved { get => Pause.IsMoved; set => Pause = Pause with { IsMoved = value }; }

    /// <summary>
    /// The key of the client to which the pauses belong, while that is not the client at <see cref="Url"/>; otherwise null. The
    /// node gets no write meanwhile.
    /// </summary>
    public string? AssignedClient { get; set; }

    /// <summary>
    /// The node's head at the time of writing, displayed while it is unreachable. Sync resumes from the head that the node
    /// reports.
    /// </summary>
    public BlockId? Head { get; set; }

    /// <summary>The block for which the node returned INVALID.</summary>
    public BlockId? Refused { get; set; }

    /// <summary>Number of times the node recovered after being unreachable.</summary>
    [JsonPropertyName("Returns")]
    public int Reconnects { get; set; }

    /// <summary>
    /// True if the node had no other driver at the time of writing, which shortens the standby period on the next start.
    /// </summary>
    public bool IsAlone { get; set; }

    /// <summary>True if OpSync was on standby, so that taking over after a restart or a pause is a failover.</summary>
    public bool IsStandby { get; set; }

    /// <summary>True if that standby was known to be for the op-node, and not for the other instance of an HA pair.</summary>
    public bool IsOpNodeIdentified { get; set; }

    /// <summary>The conclusion about <see cref="Rpc"/>. A restart must not return a closed port to service.</summary>
    public RpcPortHistory RpcHistory { get; set; }

    /// <inheritdoc cref="NodeBranchMonitor.ReorgedOutHead"/>
    public BlockId? ReorgedOutHead { get; set; }

    /// <inheritdoc cref="NodeBranchMonitor.Exclusion"/>
    public BranchExclusion? Exclusion { get; set; }

    /// <summary>The latest failover, until its failback. A restart must not resolve its incident.</summary>
    public Failover? OpenFailover { get; set; }

    /// <inheritdoc cref="NodeSetup.HasSupernode"/>
    public bool HasSupernode { get; set; }

    /// <inheritdoc cref="NodeSetup.IsSoleDriver"/>
    public bool IsSoleDriver { get; set; }

    /// <inheritdoc cref="NodeOverrides.OverriddenDriver"/>
    /// <remarks>The two flags then store observe mode, which is the driver in effect.</remarks>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? OverriddenDriver { get; set; }

    /// <summary>Fencing epoch: increases with each activation that drives the node.</summary>
    public long Epoch { get; set; }

    /// <summary>False if the node was removed or never configured.</summary>
    [JsonIgnore]
    public bool Exists => ChainId != 0;

    public IEnumerable<string> GetSecrets() => ToSetup().GetSecrets();

    /// <summary>Returns the key of the client to which the pauses belong; null if there is none.</summary>
    public string? GetClientKey() => AssignedClient ?? ToSetup().GetClientKey();

    public NodeDocument AssignTo(string? client) =>
        this with { AssignedClient = client == ToSetup().GetClientKey() ? null : client };

    public PersistedNodeState ToProgress() =>
        new(Head, Refused, IsAlone, Reconnects, OpenFailover, IsStandby, IsOpNodeIdentified);

    public NodeDocument WithProgress(PersistedNodeState progress) => this with
    {
        Head = progress.Head,
        Refused = progress.Refused,
        IsAlone = progress.IsSoleDriver,
        Reconnects = progress.Reconnects,
        OpenFailover = progress.OpenFailover,
        IsStandby = progress.IsStandby,
        IsOpNodeIdentified = progress.IsOpNodeIdentified,
    };

    public NodeSetup ToSetup() => new()
    {
        ChainId = ChainId,
        Kind = Kind,
        Url = Url,
        JwtSecret = JwtSecret,
        SyncMode = SyncMode,
        SkipsStartCheck = SkipsStartCheck,
        HasStartupGrace = HasStartupGrace,
        TakesNoTraffic = TakesNoTraffic,
        IsConfigured = IsConfigured,
        Rpc = Rpc,
        Head = KeptAt,
        HasSupernode = HasSupernode,
        IsSoleDriver = IsSoleDriver,
    };

    /// <summary>Returns the document with new settings. Observations are kept only if the settings name the same node.</summary>
    public NodeDocument WithSetup(NodeSetup setup)
    {
        bool isSameNode = ChainId == setup.ChainId && Kind == setup.Kind && Url == setup.Url;

        // Keep the previous secret while the secret file is missing.
        bool keepsSecret = (isSameNode && setup.SetupProblem is not null) || JwtSecret.AsSpan().SequenceEqual(setup.JwtSecret);

        return this with
        {
            ChainId = setup.ChainId,
            Kind = setup.Kind,
            Url = setup.Url,
            JwtSecret = keepsSecret ? JwtSecret : setup.JwtSecret,
            SyncMode = setup.SyncMode,
            SkipsStartCheck = setup.SkipsStartCheck,
            HasStartupGrace = setup.HasStartupGrace,
            TakesNoTraffic = setup.TakesNoTraffic,
            IsConfigured = setup.IsConfigured,
            WasAddedByCommand = false,
            Rpc = setup.Rpc,
            SetupProblem = setup.SetupProblem,
            HasSupernode = setup.HasSupernode,
            IsSoleDriver = setup.IsSoleDriver,
            OverriddenDriver = null,
            KeptAt = setup.Head,
            Head = isSameNode ? Head : null,
            Refused = isSameNode ? Refused : null,
            IsStandby = HasOwnDriver(setup, isSameNode),
            IsAlone = IsAlone && setup.Driver != NodeSetup.Observe,
            RpcHistory = isSameNode && Rpc == setup.Rpc ? RpcHistory : RpcPortHistory.None,
            OpenFailover = isSameNode && !setup.HasSupernode && !BecomesSoleDriver(setup) ? OpenFailover : null,
        };
    }

    /// <summary>Returns the document of a removed node, with what applies if a node of that name returns.</summary>
    public NodeDocument AfterRemoval() => new()
    {
        Epoch = Epoch,
        Pause = Pause.AfterRemoval(IsConfigured),
        IsStandby = HasStartupGrace && HasHadOpNode(),
        IsOpNodeIdentified = HasStartupGrace && IsOpNodeIdentified,
    };

    /// <summary>Applies or ends the override of observe mode. Returns this instance if there is nothing to change.</summary>
    public NodeDocument WithObserveOverride(bool isOn)
    {
        if (!isOn) return OverriddenDriver is null ? this : WithDriver(OverriddenDriver);
        if (!Exists || ToSetup().IsReadOnly) return this;

        // The file restores the driver of its own nodes. An invalid entry does not give the client another driver.
        string? overridden = IsConfigured ? null : ToSetup().Driver ?? NodeSpec.AnyDriver;
        return WithDriver(NodeSetup.Observe) with { OverriddenDriver = overridden, IsAlone = IsAlone && IsConfigured };
    }

    /// <summary>True if the settings declare that the op-node of a client with a fallback is gone.</summary>
    public bool BecomesSoleDriver(NodeSetup setup) => !IsSoleDriver && setup.Driver == NodeSetup.SoleDriver;

    /// <summary>
    /// True if taking over the client is a failover. An observed client has its own driver, unless it had none and was
    /// observed only because its entry was invalid.
    /// </summary>
    private bool HasOwnDriver(NodeSetup setup, bool isSameNode)
    {
        bool becomesFallback = ToSetup().Driver == NodeSetup.Observe && setup is { Kind: NodeKind.Engine, Driver: null };
        if (!isSameNode) return becomesFallback || IsRecreatedPodWithOpNode(setup);
        return IsStandby || (becomesFallback && !IsAlone) || (setup.Driver == NodeSetup.Observe && HasHadOpNode());
    }

    /// <summary>A discovered pod keeps its name at a new address, also if it was removed in between.</summary>
    private bool IsRecreatedPodWithOpNode(NodeSetup setup) =>
        setup is { HasStartupGrace: true, Driver: null } && (HasStartupGrace || !Exists) && HasHadOpNode();

    private bool HasHadOpNode() => !IsSoleDriver && (IsStandby || OpenFailover is { IsFromPair: not true });

    private NodeDocument WithDriver(string driver) =>
        WithSetup(ToSetup().WithDriver(driver)) with { SetupProblem = SetupProblem, WasAddedByCommand = WasAddedByCommand };

    private void ReadLegacyPause(IndividualPause pause)
    {
        if (!_hasIndividualPause) Pause = Pause with { Individual = pause };
    }
}

/// <summary>Persisted state of the node registry grain.</summary>
internal sealed class NodeRegistryDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => FleetDocumentJson.Default.NodeRegistryDocument;

    public List<string> Names { get; set; } = [];
}
