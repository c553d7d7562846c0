namespace OpSync.Libp2p.Multistream;

public enum MultistreamVerdict
{
    /// <summary>Both sides agree on a protocol; the stream is at its first byte.</summary>
    Selected,

    /// <summary>The remote supports none of the proposed protocols.</summary>
    Refused,

    /// <summary>The remote does not support multistream-select 1.0, or sent an unexpected response.</summary>
    Malformed,

    /// <summary>The remote announced a line above the limit.</summary>
    LineTooLong,

    /// <summary>The remote proposed more protocols than a stream may.</summary>
    TooManyProposals,

    /// <summary>The stream ended or broke before there was an agreement.</summary>
    Closed,
}
