using System.Text;

namespace OpSync.Gateway.Live;

/// <param name="Epoch">Names the life of the feed: sequences of another life mean nothing.</param>
/// <param name="Sequence">Rises with each change in the feed.</param>
/// <param name="Key">The thing: a newer event with the same key replaces this one.</param>
/// <param name="Json">Its state, on one line.</param>
internal sealed record LiveEvent(string Epoch, long Sequence, string Type, string Key, byte[] Json)
{
    /// <summary>Type of the event that says that a thing is no more.</summary>
    public const string Gone = "gone";

    /// <summary>Type of the event that says that blocks were replaced. It tells what happened, and so it is never gone.</summary>
    public const string Reorg = "reorganisation";

    /// <summary>Begins a stream that tells everything from the start: what a subscriber knew before is void.</summary>
    public static readonly byte[] Reset = "event: reset\ndata: {}\n\n"u8.ToArray();

    public bool IsGone => Type == Gone;

    /// <summary>The event on the wire (WHATWG HTML, server-sent events), made once for all subscribers.</summary>
    public byte[] Frame =>
        field ??= [.. Encoding.ASCII.GetBytes($"id: {Epoch}-{Sequence}\nevent: {Type}\ndata: "), .. Json, .. "\n\n"u8];
}
