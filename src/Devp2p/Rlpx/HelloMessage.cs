using System.Diagnostics.CodeAnalysis;
using System.Text;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;

namespace OpSync.Devp2p.Rlpx;

/// <summary>The Hello message, sent first after the handshake.</summary>
/// <param name="ListenPort">The listen port, or 0 for none. reth shows it in <c>admin_peers</c>.</param>
/// <param name="Key">The static key as x and y.</param>
/// <param name="Version">Version of the base protocol. Messages are compressed from version 5 on.</param>
internal sealed record HelloMessage(
    string ClientName, IReadOnlyList<Capability> Capabilities, ulong ListenPort, ReadOnlyMemory<byte> Key,
    ulong Version = HelloMessage.VersionOurs)
{
    public const int VersionOurs = 5;

    public const int SizeMax = 2_048;

    private const int ClientNameMax = 128;

    public byte[] ToRlp() => RlpItem.ListOf(
    [
        .. RlpItem.Of(Version),
        .. RlpItem.Of(Encoding.UTF8.GetBytes(ClientName)),
        .. RlpItem.ListOf([.. Capabilities.SelectMany(static capability => capability.ToRlp())]),
        .. RlpItem.Of(ListenPort),
        .. RlpItem.Of(Key.Span),
    ]);

    /// <summary>Parses a message. Ignores extra items (EIP-8) and capabilities with invalid names.</summary>
    public static bool TryRead(ReadOnlySpan<byte> message, [NotNullWhen(true)] out HelloMessage? hello)
    {
        hello = null;
        if (message.Length > SizeMax) return false;
        RlpReader reader = new(message);
        if (!reader.TryReadList(out RlpReader fields)) return false;
        if (!fields.TryReadUInt64(out ulong version) || !fields.TryReadString(out ReadOnlySpan<byte> name)) return false;
        if (!fields.TryReadList(out RlpReader list) || !fields.TryReadUInt64(out ulong port)) return false;
        if (!fields.TryReadString(out ReadOnlySpan<byte> key) || key.Length != NodePublicKey.PointSize) return false;

        List<Capability> capabilities = [];
        while (!list.IsEnd)
        {
            if (!list.TryReadList(out RlpReader pair)) return false;
            if (!pair.TryReadString(out ReadOnlySpan<byte> id) || !pair.TryReadUInt64(out ulong idVersion)) return false;
            if (id.Length is >= 1 and <= Capability.NameSizeMax && Ascii.IsValid(id) && idVersion <= uint.MaxValue)
                capabilities.Add(new Capability(Encoding.ASCII.GetString(id), (uint)idVersion));
        }

        hello = new HelloMessage(PlainText.ToPrintableAscii(name, ClientNameMax), capabilities, port, key.ToArray(), version);
        return true;
    }
}
