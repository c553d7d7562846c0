namespace OpSync.Libp2p.Multistream;

/// <summary>The remote did not agree to the protocol an <see cref="OptimisticStream"/> had assumed.</summary>
public sealed class ProtocolRefusedException(string protocol, MultistreamVerdict verdict)
    : IOException($"The remote did not agree to {protocol}: {verdict}.")
{
    /// <summary>
    /// The negotiation result; <see cref="MultistreamVerdict.Refused"/> means that the remote no longer supports the protocol.
    /// </summary>
    public MultistreamVerdict Verdict { get; } = verdict;
}
