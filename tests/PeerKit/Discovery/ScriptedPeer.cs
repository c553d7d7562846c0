using System.Net;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Crypto;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;
using Xunit;

namespace OpSync.PeerKit.Discovery;

/// <summary>What a peer read: a message, or a WHOAREYOU.</summary>
internal sealed record ReceivedPacket(PacketFlag Flag, byte[] Nonce, byte[] Head, byte[] Message)
{
    public MessageType Type => (MessageType)Message[0];

    public MessageReader Open()
    {
        Assert.True(MessageReader.TryRead(Message, out MessageReader reader));
        return reader;
    }
}

/// <summary>The scripted counterpart of a node under test. Uses one key pair for all of its addresses.</summary>
internal sealed class ScriptedPeer : IDisposable
{
    private readonly NodeKey _key;
    private readonly NodeRecord _remote;
    private readonly SeededRandom _random;
    private readonly AesCtr _mask;
    private Session? _session;

    /// <param name="number">Chooses the key.</param>
    /// <param name="remote">Record of the node under test.</param>
    /// <param name="endpoint">Address in the peer's record; none if null.</param>
    public ScriptedPeer(int number, NodeRecord remote, string? endpoint = null)
    {
        (_key, _remote, _random) = (Keys.Create(number), remote, new SeededRandom(number));
        _mask = Packet.CreateMask(Id);
        NodeRecordBuilder entries = new();
        if (endpoint is not null) entries.SetEndpoint(IPEndPoint.Parse(endpoint).Address, IPEndPoint.Parse(endpoint).Port, null);
        Record = entries.Sign(_key, 1);
    }

    public Hash32 Id => _key.PublicKey.Id;

    public NodeRecord Record { get; }

    /// <summary>Writes a packet: encrypted with the current keys, as a handshake for a challenge, or as random bytes.</summary>
    public byte[] Write(ReadOnlySpan<byte> message, ReceivedPacket? challenge = null) => Write(message, challenge, out _);

    /// <inheritdoc cref="Write(ReadOnlySpan{byte}, ReceivedPacket)"/>
    public byte[] Write(ReadOnlySpan<byte> message, ReceivedPacket? challenge, out byte[] nonce)
    {
        byte[] authData = Id.ToArray(), filler = new byte[20];
        PacketFlag flag = PacketFlag.Message;
        nonce = new byte[Packet.NonceSize];
        _random.GetBytes(nonce);
        if (challenge is not null)
        {
            using NodeKey ephemeral = NodeKey.Create(_random);
            byte[] keys = new byte[32];
            authData = [.. new byte[IdentityProof.AuthSize], .. Record.Bytes];
            IdentityProof.Write(authData, _key, ephemeral.PublicKey, challenge.Head, _remote.Id);
            SessionKeys.Derive(ephemeral, _remote.PublicKey, Id, _remote.Id, challenge.Head, keys);
            _session?.Dispose();
            _session = new Session(new SessionKey(_remote.Id, default), keys.AsSpan(0, 16), keys.AsSpan(16));
            flag = PacketFlag.Handshake;
        }

        byte[] head = Packet.MakeHead("discv5"u8, flag, nonce, authData, _random);
        if (_session is not null) return _session.Seal(head, nonce, message);
        _random.GetBytes(filler);
        Packet.Mask(head, _remote.Id);
        return [.. head, .. filler];
    }

    /// <summary>Reads a packet, which must be readable.</summary>
    public ReceivedPacket Read(byte[] datagram)
    {
        Assert.True(Packet.TryRead([.. datagram], _mask, "discv5"u8, out Packet packet));
        byte[]? message = packet.Flag == PacketFlag.WhoAreYou ? [] : _session!.Open(packet);
        Assert.NotNull(message);
        return new ReceivedPacket(packet.Flag, packet.Nonce.ToArray(), packet.Head.ToArray(), message);
    }

    public void Dispose()
    {
        _session?.Dispose();
        _mask.Dispose();
        _random.Dispose();
        _key.Dispose();
    }
}
