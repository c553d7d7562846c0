using OpSync.Codec.OpStack;

namespace OpSync.Sync.Peers;

/// <summary>The result of one request to a peer.</summary>
/// <param name="Elapsed">The response time. Zero if not measured, which leaves the speed estimates unchanged.</param>
/// <param name="FirstByteAfter">Time to the first byte; zero if unknown.</param>
/// <param name="IsLate">True if this is the final outcome of a request that was already reported as timed out.</param>
/// <param name="ChainId">Chain of the requested block; 0 if unspecified.</param>
/// <param name="RulesMismatch">
/// For a malformed response: a mismatch that suggests wrong local rules rather than misbehavior. The penalty is then deferred.
/// </param>
/// <param name="AwaitsVerification">
/// For a good response: true if the block is not verified yet. It is credited by <see cref="PeerPolicy.CreditVerified"/>.
/// </param>
public readonly record struct RequestResult(
    FetchOutcome Outcome, int Bytes, TimeSpan Elapsed, TimeSpan FirstByteAfter = default, bool IsLate = false, ulong ChainId = 0,
    ulong Number = 0, ChainRulesMismatch? RulesMismatch = null, bool AwaitsVerification = false)
{
    /// <summary>True if the peer sent a complete response, whatever its content.</summary>
    public bool HasResponse => Outcome is FetchOutcome.Good or FetchOutcome.NotFound or FetchOutcome.Malformed;
}
