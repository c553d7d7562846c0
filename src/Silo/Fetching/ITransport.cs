using Microsoft.Extensions.Logging;

namespace OpSync.Silo.Fetching;

/// <summary>Creates links to data sources that are not libp2p peers.</summary>
internal interface ITransport
{
    /// <summary>True if the source is configured and uses this transport.</summary>
    bool Has(PeerKey source);

    /// <summary>Creates the link to a source; null if <see cref="Has"/> is false.</summary>
    SourceLink? Link(PeerKey source, LinkContext context);
}

/// <summary>The silo services that every link needs.</summary>
/// <param name="Superseded">Called when the source's grain has moved to another silo.</param>
/// <param name="Stopping">Stops the link when the silo stops.</param>
internal sealed record LinkContext(
    IGrainFactory Grains, PeerEpochs Epochs, Action<SourceLink> Superseded, PeerLinkOptions Options, TimeProvider Time,
    ILogger Log, CancellationToken Stopping);
