using Microsoft.Extensions.Logging;

namespace OpSync.Silo.Fetching;

/// <summary>Makes the links to sources that are no libp2p peers.</summary>
internal interface ITransport
{
    /// <summary>True if the configuration names the source, and this transport reaches it.</summary>
    bool Has(PeerKey source);

    /// <summary>Makes the link to a source; null if <see cref="Has"/> is false.</summary>
    SourceLink? Link(PeerKey source, LinkContext context);
}

/// <summary>What every link needs of its silo.</summary>
/// <param name="Superseded">Hears that the source's grain is on another silo now.</param>
/// <param name="Stopping">Ends the link with the silo.</param>
internal sealed record LinkContext(
    IGrainFactory Grains, PeerEpochs Epochs, Action<SourceLink> Superseded, PeerLinkOptions Options, TimeProvider Time,
    ILogger Log, CancellationToken Stopping);
