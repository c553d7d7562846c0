using System.Text;

namespace OpSync.Gateway.Live;

/// <param name="Epoch">Identifies the feed instance. Sequence numbers from other instances are meaningless.</param>
/// <param name="Sequence">Increases with each change in the feed.</param>
/// <param name="Key">Identifies the item. A newer event with the same key replaces this one.</param>
/// <param name="Json">The item's state, on one line.</param>
internal sealed record LiveEvent(string Epoch, long Sequence, string Type, string Key, byte[] Json)
{
    /// <summary>Type of the event for a removed item.</summary>
    public const string Gone = "gone";

    /// <summary>Type of the reorg event. It records an occurrence, not an item, so no removal event follows it.</summary>
    public const string Reorg = "reorganisation";

    /// <summary>Starts a stream that replays the full state. Subscribers must discard their previous state.</summary>
    public static readonly byte[] Reset = "event: reset\ndata: {}\n\n"u8.ToArray();

    public bool IsGone => Type == Gone;

    /// <summary>The event on the wire (WHATWG HTML, server-sent events), made once for all subscribers.</summary>
    public byte[] Frame =>
        field ??= [.. Encoding.ASCII.GetBytes($"id: {Epoch}-{Sequence}\nevent: {Type}\ndata: "), .. Json, .. "\n\n"u8];
}
