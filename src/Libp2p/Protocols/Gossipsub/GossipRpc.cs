namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>The parsed content of one frame. Items that cannot apply to us, such as overlong IDs, are omitted.</summary>
internal sealed class GossipRpc
{
    /// <summary>Bytes of a topic's name; longer ones are not ours.</summary>
    public const int TopicSizeMax = 128;

    /// <summary>Subscriptions in one frame.</summary>
    public const int SubscriptionsMax = 1_024;

    /// <summary>Maximum number of messages per frame; a response to IWANT may have many.</summary>
    public const int MessagesMax = 1_024;

    /// <summary>Announcements, grafts and prunes in one frame, each.</summary>
    public const int ControlsMax = 1_024;

    /// <summary>Ids in one frame, each of IHAVE, IWANT and IDONTWANT: four topics of 5,000.</summary>
    public const int IdsMax = 20_000;

    public List<(string Topic, bool IsOn)> Subscriptions { get; } = [];

    public List<GossipPublished> Messages { get; } = [];

    public List<(string Topic, List<GossipId> Ids)> IHaves { get; } = [];

    /// <summary>Ids of all announcements.</summary>
    public int IHaveIds { get; set; }

    public List<GossipId> IWants { get; } = [];

    public List<string> Grafts { get; } = [];

    /// <summary>Pruned topics with their backoff; zero if none was sent.</summary>
    public List<(string Topic, TimeSpan Backoff)> Prunes { get; } = [];

    public List<GossipId> IDontWants { get; } = [];

    /// <summary>Whether there is anything but messages.</summary>
    public bool HasControl =>
        Subscriptions.Count + IHaves.Count + IWants.Count + Grafts.Count + Prunes.Count + IDontWants.Count > 0;
}

/// <summary>A message inside a frame.</summary>
/// <param name="Topic">Its topic; empty where it has none that could be ours.</param>
/// <param name="DataStart">Where its data begins in the frame's body.</param>
/// <param name="IsSigned">It has an author, a number, a signature or a key.</param>
internal readonly record struct GossipPublished(string Topic, int DataStart, int DataSize, bool IsSigned);

internal enum GossipRpcVerdict
{
    Ok,

    /// <summary>No valid protobuf.</summary>
    Malformed,

    /// <summary>More of something than a frame may have.</summary>
    TooMany,
}
