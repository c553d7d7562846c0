using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Crypto;
using OpSync.Devp2p.Discovery.Table;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery.Sessions;

/// <summary>A message from an authenticated node.</summary>
/// <param name="Record">The node's record, if the message completed a handshake.</param>
internal sealed record ReceivedMessage(Session Session, byte[] Message, NodeRecord? Record = null);

/// <summary>Converts between datagrams and authenticated messages (discv5-theory, "Sessions"). Not thread-safe.</summary>
/// <remarks>
/// <code>
/// A                                          B
/// │ random packet, as A has no keys for B ─► │ cannot decrypt it
/// │ ◄─ WHOAREYOU, with that packet's nonce   │ stores the challenge
/// │ request, signature, ephemeral key ─────► │ verifies them, derives the keys
/// │ ◄─ response under the new keys           │
/// </code>
/// An unauthenticated packet costs a few AES blocks and a response no larger than itself. A signature is verified only if a
/// challenge was sent to the sender's address, and only once per challenge.
/// </remarks>
internal sealed class SessionLayer(
    NodeKey key, LocalRecord local, NodeTable table, DiscoveryOptions options, RandomNumberGenerator random) : IDisposable
{
    /// <summary>Size of the random payload sent when there is no session.</summary>
    private const int FillerSize = 20;

    /// <summary>
    /// Per-host handshake burst, in seconds of its rate. Many containers behind one address may start together.
    /// </summary>
    private const int HandshakeBurst = 5;

    private readonly Hash32 _self = key.PublicKey.Id;
    private readonly AesCtr _mask = Packet.CreateMask(key.PublicKey.Id);
    private readonly byte[] _protocolId = Encoding.ASCII.GetBytes(options.ProtocolId);
    private readonly LruTable<SessionKey, Session> _sessions = new(options.SessionsMax);
    private readonly LruTable<SessionKey, Challenge> _challenges = new(options.ChallengesMax);
    private readonly PacketRateLimiter _handshakesOfHosts =
        new(options.HandshakeRatePerHost, HandshakeBurst * options.HandshakeRatePerHost);

    private GcraLimiter _handshakes = new(burst: options.HandshakeRate, perSecond: options.HandshakeRate);

    public int Count => _sessions.Count;

    /// <summary>In-flight requests.</summary>
    public PendingCalls Calls { get; } = new();

    /// <summary>Packets to send, in order. The sender clears the list.</summary>
    public List<(UdpAddress To, byte[] Packet)> Outbox { get; } = [];

    /// <summary>Processes a datagram in place and responds to handshake packets.</summary>
    /// <returns>The contained message, or null.</returns>
    public ReceivedMessage? Receive(Span<byte> datagram, UdpAddress from, TimeSpan now)
    {
        if (!Packet.TryRead(datagram, _mask, _protocolId, out Packet packet)) return null;
        if (packet.Flag == PacketFlag.WhoAreYou)
        {
            if (Calls.Find(packet.Nonce, from) is { HasHandshake: false } call) SendHandshake(call, packet, now);
            return null;
        }

        SessionKey sender = new(new Hash32(packet.AuthData[..Hash32.Size]), from);
        if (packet.Flag == PacketFlag.Handshake) return Accept(packet, sender, now);
        if (_sessions.TryGet(sender, out Session? session) && session.Open(packet) is { } message)
            return new ReceivedMessage(session, message);
        Challenge(sender, packet.Nonce, now);
        return null;
    }

    /// <summary>Sends a request and registers it as in flight.</summary>
    public void Send(Call call, TimeSpan now)
    {
        Calls.Add(call);
        call.Deadline = now + options.ReplyTimeout;
        if (_sessions.TryGet(call.Node.SessionKey, out Session? session))
        {
            call.Nonce = session.NextNonce(random);
            Send(session, PacketFlag.Message, call.Nonce, _self.Bytes, call.Message);
            return;
        }

        call.Nonce = RandomBytes(Packet.NonceSize);
        byte[] head = MakeHead(PacketFlag.Message, call.Nonce, _self.Bytes);
        Packet.Mask(head, call.Node.Key.Id);
        Outbox.Add((call.Node.Address, [.. head, .. RandomBytes(FillerSize)]));
    }

    public void SendResponse(Session session, ReadOnlySpan<byte> message) =>
        Send(session, PacketFlag.Message, session.NextNonce(random), _self.Bytes, message);

    public void Dispose()
    {
        _mask.Dispose();
        foreach (Session session in _sessions.Values) session.Dispose();
    }

    /// <summary>Sends WHOAREYOU. While a challenge is open it is repeated.</summary>
    private void Challenge(SessionKey sender, ReadOnlySpan<byte> nonce, TimeSpan now)
    {
        if (!_challenges.TryGet(sender, out Challenge? challenge) || challenge.Deadline <= now)
        {
            NodeRecord? record = table.Find(sender.Node)?.Record;
            byte[] authData = RandomBytes(Packet.ChallengeSize);
            BinaryPrimitives.WriteUInt64BigEndian(authData.AsSpan(Packet.IdNonceSize), record?.Seq ?? 0);
            byte[] head = MakeHead(PacketFlag.WhoAreYou, nonce, authData);
            byte[] packet = [.. head];
            Packet.Mask(packet, sender.Node);
            challenge = new Challenge(packet, head, record, now + options.HandshakeTimeout);
            _challenges.Set(sender, challenge);
        }

        Outbox.Add((sender.Address, challenge.Packet));
    }

    /// <summary>Responds to WHOAREYOU with a handshake that repeats the request.</summary>
    private void SendHandshake(Call call, Packet challenge, TimeSpan now)
    {
        NodeContact other = call.Node;
        using NodeKey ephemeral = NodeKey.Create(random);
        Span<byte> keys = stackalloc byte[2 * SessionKeys.KeySize];
        SessionKeys.Derive(ephemeral, other.Key, _self, other.Key.Id, challenge.Head, keys);
        Session session = new(other.SessionKey, keys[..SessionKeys.KeySize], keys[SessionKeys.KeySize..]);
        CryptographicOperations.ZeroMemory(keys);
        StoreSession(session);

        bool isKnown = BinaryPrimitives.ReadUInt64BigEndian(challenge.AuthData[Packet.IdNonceSize..]) >= local.Record.Seq;
        byte[] authData = [.. new byte[IdentityProof.AuthSize], .. isKnown ? [] : local.Record.Bytes];
        IdentityProof.Write(authData, key, ephemeral.PublicKey, challenge.Head, other.Key.Id);

        call.HasHandshake = true;
        call.Deadline = now + options.HandshakeTimeout;
        call.Nonce = session.NextNonce(random);
        Send(session, PacketFlag.Handshake, call.Nonce, authData, call.Message);
    }

    /// <summary>Verifies the handshake sent in response to our WHOAREYOU.</summary>
    private ReceivedMessage? Accept(Packet packet, SessionKey sender, TimeSpan now)
    {
        // Remove the challenge regardless of the outcome: each one allows a single signature check.
        if (_challenges.Remove(sender) is not { } challenge || challenge.Deadline <= now) return null;
        bool isHostLimited = !_handshakesOfHosts.TryTake(sender.Address, now);
        if (isHostLimited || !_handshakes.TryTake(now))
        {
            Metrics.Refused(isHostLimited ? nameof(options.HandshakeRatePerHost) : nameof(options.HandshakeRate));
            return null;
        }

        NodeRecord? record = challenge.Record;
        ReadOnlySpan<byte> newer = packet.AuthData[IdentityProof.AuthSize..];
        if (!newer.IsEmpty && (!NodeRecord.TryRead(newer, out record) || record.Id != sender.Node)) return null;
        if (record is null) return null;
        if (!IdentityProof.TryRead(packet.AuthData, record.PublicKey, challenge.Head, _self, out NodePublicKey? ephemeral))
            return null;

        Span<byte> keys = stackalloc byte[2 * SessionKeys.KeySize];
        SessionKeys.Derive(key, ephemeral, sender.Node, _self, challenge.Head, keys);
        Session session = new(sender, keys[SessionKeys.KeySize..], keys[..SessionKeys.KeySize]);
        CryptographicOperations.ZeroMemory(keys);
        if (session.Open(packet) is not { } message)
        {
            session.Dispose();
            return null;
        }

        StoreSession(session);
        return new ReceivedMessage(session, message, record);
    }

    private void StoreSession(Session session)
    {
        Session? previous = _sessions.Set(session.Key, session);
        if (previous?.Key == session.Key) session.Replace(previous);
        else previous?.Dispose();
    }

    private void Send(
        Session session, PacketFlag flag, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> authData, ReadOnlySpan<byte> message) =>
        Outbox.Add((session.Key.Address, session.Seal(MakeHead(flag, nonce, authData), nonce, message)));

    private byte[] MakeHead(PacketFlag flag, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> authData) =>
        Packet.MakeHead(_protocolId, flag, nonce, authData, random);

    private byte[] RandomBytes(int count)
    {
        byte[] bytes = new byte[count];
        random.GetBytes(bytes);
        return bytes;
    }
}
