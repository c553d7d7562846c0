using System.Net;
using OpSync.Libp2p.Identity;

namespace OpSync.Silo.Serving;

/// <summary>
/// Acquires the tokens for serving a request: from this silo's buckets and, in a cluster, from the peer's cluster-wide bucket.
/// </summary>
internal sealed class ServeGate(ServeThrottle throttle, ServeLeases? leases, TimeProvider time)
{
    /// <summary>The buckets of this silo.</summary>
    public ServeThrottle Throttle => throttle;

    /// <summary>Acquires a token, waiting if the throttle requires it.</summary>
    /// <returns>Null on success; otherwise, without waiting, the limit that rejected the request.</returns>
    public async ValueTask<string?> WaitForTokenAsync(PeerId peer, IPAddress address, CancellationToken cancellationToken)
    {
        ServeAdmission own = throttle.Admit(peer, address);
        if (own.Refusal is not null) return own.Refusal;
        try
        {
            ServeAdmission common = leases is null
                ? default
                : await leases.TakeAsync(peer, cancellationToken).ConfigureAwait(false);
            if (common.Refusal is not null)
            {
                throttle.Refund(peer, address, 1);
                return common.Refusal;
            }

            TimeSpan wait = common.Wait > own.Wait ? common.Wait : own.Wait;
            if (wait > TimeSpan.Zero) await Task.Delay(wait, time, cancellationToken).ConfigureAwait(false);
            return null;
        }
        finally
        {
            if (own.Wait > TimeSpan.Zero) throttle.WaitEnded(address);
        }
    }

    /// <summary>Acquires tokens without waiting for a refill.</summary>
    /// <returns>The number acquired, 0 to <paramref name="max"/>; if 0, the time until one is available.</returns>
    public async ValueTask<(int Taken, TimeSpan RetryAfter)> TakeUpToAsync(
        PeerId peer, IPAddress address, int max, CancellationToken cancellationToken)
    {
        int taken = throttle.TakeUpTo(peer, address, max, out TimeSpan retryAfter);
        if (taken == 0 || leases is null) return (taken, retryAfter);
        (int common, retryAfter) = await leases.TakeUpToAsync(peer, taken, cancellationToken).ConfigureAwait(false);
        throttle.Refund(peer, address, taken - common);
        return (common, retryAfter);
    }

    /// <summary>Returns unused tokens.</summary>
    public void Refund(PeerId peer, IPAddress address, int count)
    {
        if (count == 0) return;
        throttle.Refund(peer, address, count);
        leases?.Refund(peer, count);
    }
}
