using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Silo.Fetching;
using OpSync.TestKit;

namespace OpSync.SiloKit;

/// <summary>The state that all scripted peers serve, up to an item quota set by the test.</summary>
internal sealed class ScriptedPeerStates(TestState state)
{
    private long _left;

    /// <summary>False if the peers serve only blocks.</summary>
    public bool IsSpoken { get; set; } = true;

    /// <summary>A node that no peer has, or null.</summary>
    public Hash32? Lacking { get; set; }

    /// <summary>Increases the item quota.</summary>
    public void Allow(int items) => Interlocked.Add(ref _left, items);

    public PeerResponse Give(GetStateItemsRequest question)
    {
        if (!IsSpoken) return new PeerResponse(FetchOutcome.Unsupported);
        if (Interlocked.Add(ref _left, -question.Items.Length) < 0)
        {
            Interlocked.Add(ref _left, question.Items.Length);
            return new PeerResponse(FetchOutcome.NotAsked);
        }

        return FetchOutcomes.From(question.Check(
            [.. question.Items.Select(k => k.Hash == Lacking ? null : state.Items.GetValueOrDefault(k))]));
    }
}
