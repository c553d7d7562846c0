using System.Security.Cryptography;
using OpSync.Devp2p.Crypto;

namespace OpSync.Devp2p.Rlpx;

/// <summary>Encrypts and decrypts frames in place. One thread may send while another receives.</summary>
/// <remarks><code>
/// data size (3) c2 80 80 and zeros (16) | MAC (16) | data, zero-padded to a multiple of 16 | MAC (16)
/// </code></remarks>
internal sealed class FrameCodec(AesCtr send, FrameMac sendMac, AesCtr receive, FrameMac receiveMac) : IDisposable
{
    /// <summary>Size of the frame header and its MAC.</summary>
    public const int HeadSize = 2 * FrameMac.Size;

    private const int Block = FrameMac.Size;

    /// <summary>Size of data, padding and MAC.</summary>
    public static int SealedSize(int dataSize) => ((dataSize + Block - 1) & -Block) + FrameMac.Size;

    /// <param name="frame">The exactly sized frame, with the data at offset <see cref="HeadSize"/>.</param>
    /// <param name="dataSize">Bytes of data, less than 16 MiB.</param>
    public void Seal(Span<byte> frame, int dataSize)
    {
        Span<byte> header = frame[..Block];
        header.Clear();
        header[0] = (byte)(dataSize >> 16);
        header[1] = (byte)(dataSize >> 8);
        header[2] = (byte)dataSize;
        header[3] = 0xc2;
        header[4] = 0x80;
        header[5] = 0x80;   // a list of two zeros, which once had a meaning
        send.Apply(header);
        sendMac.ComputeHeaderMac(header, frame[Block..HeadSize]);

        Span<byte> data = frame[HeadSize..^FrameMac.Size];
        data[dataSize..].Clear();
        send.Apply(data);
        sendMac.ComputeDataMac(data, frame[^FrameMac.Size..]);
    }

    /// <summary>Returns false on a MAC mismatch, after which the connection is unusable.</summary>
    /// <param name="dataSize">Bytes of data that follow, without padding.</param>
    public bool TryOpenHead(Span<byte> head, out int dataSize)
    {
        dataSize = 0;
        Span<byte> mac = stackalloc byte[FrameMac.Size];
        receiveMac.ComputeHeaderMac(head[..Block], mac);
        if (!CryptographicOperations.FixedTimeEquals(mac, head[Block..])) return false;
        receive.Apply(head[..Block]);
        dataSize = head[0] << 16 | head[1] << 8 | head[2];
        return true;
    }

    /// <summary>Returns false on a MAC mismatch, after which the connection is unusable.</summary>
    /// <param name="data">Data, padding and MAC.</param>
    public bool TryOpenData(Span<byte> data)
    {
        Span<byte> mac = stackalloc byte[FrameMac.Size];
        receiveMac.ComputeDataMac(data[..^FrameMac.Size], mac);
        if (!CryptographicOperations.FixedTimeEquals(mac, data[^FrameMac.Size..])) return false;
        receive.Apply(data[..^FrameMac.Size]);
        return true;
    }

    /// <summary>Disposes the ciphers. No read or write may be in progress.</summary>
    public void Dispose()
    {
        send.Dispose();
        sendMac.Dispose();
        receive.Dispose();
        receiveMac.Dispose();
    }
}
