using OpSync.Contracts.Fetching;

namespace OpSync.Grains.Peers;

/// <summary>
/// Sends requests to data sources on behalf of the silo. Only a data source's grain uses it, because that grain controls
/// admission.
/// </summary>
public interface IPeerRequestSender
{
    /// <summary>
    /// Sends a request, verifies the response, and reports the outcome to the data source's grain. Never throws for failures of
    /// the data source or the network.
    /// </summary>
    /// <param name="epoch">Epoch of the requesting activation. A replaced activation gets no response.</param>
    Task<PeerResponse> SendAsync(PeerKey source, ulong chainId, PeerRequest request, long epoch);
}
