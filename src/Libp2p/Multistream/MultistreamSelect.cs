using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;

namespace OpSync.Libp2p.Multistream;

/// <summary>multistream-select 1.0: negotiates the protocol of a connection or stream. See the libp2p connections spec.</summary>
/// <remarks>
/// A line is a varint length, the text and a line feed. No byte beyond the lines is read, so the selected protocol can take over
/// the stream. Remote input never throws: broken streams and bad lines are returned as results. The cancellation token supplies
/// the timeout. The owner resets the stream after any result other than <see cref="MultistreamVerdict.Selected"/>.
/// </remarks>
public static class MultistreamSelect
{
    /// <summary>The protocol's own id: the first line each side sends.</summary>
    public const string ProtocolId = "/multistream/1.0.0";

    /// <summary>Longest line in bytes, its line feed included. Longer ones end the negotiation unread.</summary>
    public const int LineSizeMax = 1_024;

    /// <summary>Maximum number of proposals per stream, as listener or dialer.</summary>
    public const int ProposalsMax = 64;

    /// <summary>Maximum size of the <c>ls</c> response in bytes; protocols that do not fit are omitted.</summary>
    public const int ListingSizeMax = 16_384;

    /// <summary>Size of the buffer that holds rejections and the confirmation until the next flush.</summary>
    private const int OutputSize = 2_048;

    private static readonly int HeaderSize = MultistreamLine.SizeOf(ProtocolId);

    /// <summary>Proposes the protocols in their order until the remote takes one.</summary>
    /// <exception cref="ArgumentException">No proposals, too many, or one that is no protocol id.</exception>
    public static async ValueTask<MultistreamResult> DialAsync(
        Stream stream, IReadOnlyList<string> protocols, CancellationToken cancellationToken)
    {
        if (protocols.Count is 0 or > ProposalsMax)
            throw new ArgumentException($"1 to {ProposalsMax} protocols can be proposed.", nameof(protocols));
        try
        {
            for (int i = 0; i < protocols.Count; i++)
            {
                bool first = i == 0;
                await ProposeAsync(stream, protocols[i], first, ReadOnlyMemory<byte>.Empty, cancellationToken);
                MultistreamResult result = await ReadReplyAsync(stream, protocols[i], first, cancellationToken);
                if (result.Verdict != MultistreamVerdict.Refused) return result;
            }

            return new(MultistreamVerdict.Refused, null);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return new(MultistreamVerdict.Closed, null);
        }
    }

    /// <summary>
    /// Sends the header, one proposal and the protocol's first bytes in one write, without waiting for the response.
    /// </summary>
    /// <remarks>
    /// Use for a protocol that the remote is known to support. Call <see cref="ConfirmAsync"/> before the first read.
    /// </remarks>
    /// <exception cref="IOException">The stream failed.</exception>
    public static ValueTask WriteOptimisticAsync(
        Stream stream, string protocol, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken) =>
        ProposeAsync(stream, protocol, withHeader: true, payload, cancellationToken);

    /// <summary>Reads the response to <see cref="WriteOptimisticAsync"/>.</summary>
    public static async ValueTask<MultistreamResult> ConfirmAsync(
        Stream stream, string protocol, CancellationToken cancellationToken)
    {
        try
        {
            return await ReadReplyAsync(stream, protocol, withHeader: true, cancellationToken);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return new(MultistreamVerdict.Closed, null);
        }
    }

    /// <summary>Responds to the remote's proposals until it proposes one of <paramref name="protocols"/>.</summary>
    /// <remarks>
    /// Responses are buffered until a read would block, so a typical dialer that sends header and proposal together costs a
    /// single write.
    /// </remarks>
    public static async ValueTask<MultistreamResult> ListenAsync(
        Stream stream, IReadOnlySet<string> protocols, CancellationToken cancellationToken)
    {
        byte[] input = ArrayPool<byte>.Shared.Rent(LineSizeMax);
        byte[] output = ArrayPool<byte>.Shared.Rent(OutputSize);
        int pending = MultistreamLine.Write(output, ProtocolId);
        bool hasHeader = false;
        int proposals = 0;
        MultistreamResult result;
        try
        {
            while (true)
            {
                ValueTask<MultistreamLine> reading = MultistreamLine.ReadAsync(stream, input, cancellationToken);
                if (!reading.IsCompleted && pending > 0)
                {
                    await stream.WriteAsync(output.AsMemory(0, pending), cancellationToken);
                    pending = 0;
                }

                MultistreamLine line = await reading;
                if (line.Verdict != MultistreamVerdict.Selected)
                {
                    // An optimistic dialer's payload follows its rejected proposal. It must still receive the rejection.
                    if (proposals > 0 && pending > 0)
                        await stream.WriteAsync(output.AsMemory(0, pending), cancellationToken);
                    result = new(line.Verdict, null);
                    break;
                }

                if (!hasHeader)
                {
                    hasHeader = line.Text == ProtocolId;
                    if (hasHeader) continue;
                    result = new(MultistreamVerdict.Malformed, null);
                    break;
                }

                if (protocols.Contains(line.Text))
                {
                    pending += MultistreamLine.Write(output.AsSpan(pending), line.Text);
                    await stream.WriteAsync(output.AsMemory(0, pending), cancellationToken);
                    result = new(MultistreamVerdict.Selected, line.Text);
                    break;
                }

                if (++proposals == ProposalsMax)
                {
                    result = new(MultistreamVerdict.TooManyProposals, null);
                    break;
                }

                if (line.Text == MultistreamLine.List)
                {
                    await stream.WriteAsync(output.AsMemory(0, pending), cancellationToken);
                    pending = 0;
                    await stream.WriteAsync(MultistreamLine.Listing(protocols, ListingSizeMax), cancellationToken);
                }
                else
                {
                    pending += MultistreamLine.Write(output.AsSpan(pending), MultistreamLine.NotAvailable);
                }
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // Do not return the buffers to the pool: a pending read may still own one.
            return new(MultistreamVerdict.Closed, null);
        }

        ArrayPool<byte>.Shared.Return(input);
        ArrayPool<byte>.Shared.Return(output);
        return result;
    }

    private static async ValueTask ProposeAsync(
        Stream stream, string protocol, bool withHeader, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        CheckProtocol(protocol);
        int size = (withHeader ? HeaderSize : 0) + MultistreamLine.SizeOf(protocol);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(size + payload.Length);
        WriteProposal(buffer, protocol, withHeader);
        payload.Span.CopyTo(buffer.AsSpan(size));
        await stream.WriteAsync(buffer.AsMemory(0, size + payload.Length), cancellationToken);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    /// <summary>
    /// Reads the reply by comparison instead of parsing, because a confirmation echoes the proposal exactly. The only other valid
    /// reply is "na", which is as short as the shortest line.
    /// </summary>
    private static async ValueTask<MultistreamResult> ReadReplyAsync(
        Stream stream, string protocol, bool withHeader, CancellationToken cancellationToken)
    {
        CheckProtocol(protocol);
        int header = withHeader ? HeaderSize : 0;
        int size = header + MultistreamLine.SizeOf(protocol);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(2 * size);
        WriteProposal(buffer, protocol, withHeader);
        Memory<byte> reply = buffer.AsMemory(size, size);

        int start = header + MultistreamLine.NotAvailableSize;
        MultistreamVerdict verdict = MultistreamVerdict.Closed;
        if (await stream.ReadAtLeastAsync(reply[..start], start, throwOnEndOfStream: false, cancellationToken) == start)
        {
            verdict = CheckReplyPrefix(buffer, size, header);
            int rest = size - start;
            if (verdict == MultistreamVerdict.Selected && rest > 0)
            {
                if (await stream.ReadAtLeastAsync(reply[start..], rest, throwOnEndOfStream: false, cancellationToken) != rest)
                    verdict = MultistreamVerdict.Closed;
                else if (!reply.Span.SequenceEqual(buffer.AsSpan(0, size)))
                    verdict = MultistreamVerdict.Malformed;
            }
        }

        ArrayPool<byte>.Shared.Return(buffer);
        return new(verdict, verdict == MultistreamVerdict.Selected ? protocol : null);
    }

    private static MultistreamVerdict CheckReplyPrefix(byte[] buffer, int size, int header)
    {
        ReadOnlySpan<byte> expected = buffer.AsSpan(0, header + MultistreamLine.NotAvailableSize);
        ReadOnlySpan<byte> reply = buffer.AsSpan(size, expected.Length);
        if (reply.SequenceEqual(expected)) return MultistreamVerdict.Selected;
        return reply[..header].SequenceEqual(expected[..header]) && MultistreamLine.IsNotAvailable(reply[header..])
            ? MultistreamVerdict.Refused
            : MultistreamVerdict.Malformed;
    }

    private static void WriteProposal(Span<byte> target, string protocol, bool withHeader)
    {
        int size = withHeader ? MultistreamLine.Write(target, ProtocolId) : 0;
        MultistreamLine.Write(target[size..], protocol);
    }

    private static void CheckProtocol(string protocol, [CallerArgumentExpression(nameof(protocol))] string? name = null)
    {
        if (protocol.Length is < 2 or >= LineSizeMax || !Ascii.IsValid(protocol))
            throw new ArgumentException("A protocol id is 2 to 1,023 ASCII characters.", name);
    }
}
