using System.Collections.Frozen;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multistream;
using OpSync.Libp2p.Noise;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Transport;
using OpSync.Libp2p.Yamux;

namespace OpSync.Libp2p.Swarms;

/// <summary>Outcome of an upgrade: a session and its proven peer, or which step failed and how.</summary>
internal readonly record struct UpgradeResult(DialOutcome Outcome, YamuxSession? Session, PeerId? Remote, string? Detail);

/// <summary>Turns a raw connection into a session of streams: multistream-select, noise, muxer.</summary>
internal sealed class Upgrader(SwarmOptions options, PeerIdentity identity, TimeProvider time)
{
    private static readonly string[] Security = [NoiseUpgrade.ProtocolId];
    private static readonly string[] Muxers = [YamuxSession.ProtocolId];
    private static readonly FrozenSet<string> SecuritySet = Security.ToFrozenSet();
    private static readonly FrozenSet<string> MuxerSet = Muxers.ToFrozenSet();

    private readonly ByteQuota _buffered = new(options.BufferedBytesTotalMax);
    private readonly ByteQuota _inboundBuffered = new(options.InboundBufferedBytesTotalMax);

    /// <summary>Bytes that unread data takes: of streams we opened, and of streams others opened.</summary>
    public (long Own, long Inbound) Buffered => (_buffered.Used, _inboundBuffered.Used);

    /// <summary>Runs the upgrade. On success the session owns the transport, otherwise it is closed.</summary>
    public async ValueTask<UpgradeResult> RunAsync(
        Stream transport, bool isDialer, PeerId? expected, CancellationToken cancellationToken)
    {
        UpgradeResult result = default;
        try
        {
            result = await SecureAsync(transport, isDialer, expected, cancellationToken);
            return result;
        }
        finally
        {
            if (result.Session is null)
                await transport.DisposeAsync();
        }
    }

    private async ValueTask<UpgradeResult> SecureAsync(
        Stream transport, bool isDialer, PeerId? expected, CancellationToken cancellationToken)
    {
        MultistreamResult security = isDialer
            ? await MultistreamSelect.DialAsync(transport, Security, cancellationToken)
            : await MultistreamSelect.ListenAsync(transport, SecuritySet, cancellationToken);
        if (!security.IsSelected)
            return Failed(DialOutcome.SecurityFailed, $"no agreement on noise: {security.Verdict}");

        NoiseResult noise = isDialer
            ? await NoiseUpgrade.DialAsync(transport, identity, expected, Muxers, cancellationToken, options.Noise)
            : await NoiseUpgrade.ListenAsync(transport, identity, Muxers, cancellationToken, options.Noise);
        if (noise.Verdict == NoiseVerdict.PeerIdMismatch)
            return Failed(DialOutcome.WrongPeer, $"peer {noise.Remote} is there");
        if (noise.Verdict == NoiseVerdict.NoCommonMuxer)
            return Failed(DialOutcome.MuxerFailed, "no common muxer");
        if (!noise.IsOk)
            return Failed(DialOutcome.SecurityFailed, $"noise: {noise.Verdict}");

        ISecureChannel? channel = null;
        try
        {
            (channel, MultistreamVerdict verdict) = await AgreeOnMuxerAsync(noise, isDialer, cancellationToken);
            if (channel is null)
                return Failed(DialOutcome.MuxerFailed, $"no agreement on yamux: {verdict}");
            var session = YamuxSession.Start(channel, isDialer, options.Muxer, _buffered, time, _inboundBuffered);
            return new UpgradeResult(DialOutcome.Connected, session, noise.Remote, null);
        }
        finally
        {
            if (channel is null)
                noise.Channel.Abort();
        }
    }

    private static async ValueTask<(ISecureChannel? Channel, MultistreamVerdict Verdict)> AgreeOnMuxerAsync(
        NoiseResult noise, bool isDialer, CancellationToken cancellationToken)
    {
        if (noise.Muxer is not null)
            return (noise.Channel, MultistreamVerdict.Selected);   // agreed on inside the handshake
        var stream = new ChannelStream(noise.Channel!);
        MultistreamResult muxer = isDialer
            ? await MultistreamSelect.DialAsync(stream, Muxers, cancellationToken)
            : await MultistreamSelect.ListenAsync(stream, MuxerSet, cancellationToken);
        return (muxer.IsSelected ? stream : null, muxer.Verdict);
    }

    private static UpgradeResult Failed(DialOutcome outcome, string detail) => new(outcome, null, null, detail);
}
