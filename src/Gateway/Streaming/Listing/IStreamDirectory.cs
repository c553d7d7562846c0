using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Streaming.Listing;

/// <summary>The open streams and downloads of all gateways.</summary>
internal interface IStreamDirectory
{
    Task<StreamReport[]> ListAsync(StreamListQuery query);

    /// <summary>Ends a stream on behalf of an administrator.</summary>
    Task<StreamEndResult> EndAsync(string streamId);
}
