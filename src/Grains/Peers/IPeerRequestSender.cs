using OpSync.Contracts.Fetching;

namespace OpSync.Grains.Peers;

/// <summary>The silo's way to ask a source. Only the source's grain uses it: the grain decides whether the source may be
/// asked.</summary>
public interface IPeerRequestSender
{
    /// <summary>Asks, checks the answer, and reports its end to the source's grain. Throws nothing for what the source or the
    /// network does.</summary>
    /// <param name="epoch">Epoch of the activation that asks. One that has been replaced gets no answer.</param>
    Task<PeerResponse> SendAsync(PeerKey source, ulong chainId, PeerRequest request, long epoch);
}
