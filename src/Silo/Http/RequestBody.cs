using System.Net;
using System.Text;

namespace OpSync.Silo.Http;

/// <summary>The JSON of a call. It may be written more than once, for example after a proxy has asked for credentials.</summary>
internal abstract class RequestBody
{
    /// <summary>Length in bytes.</summary>
    public abstract int Length { get; }

    public static RequestBody Of(string json) => new FixedBody(Encoding.UTF8.GetBytes(json));

    /// <summary>Passes the bytes to a connection. They are valid only until <paramref name="write"/> completes.</summary>
    public abstract ValueTask WriteAsync(
        Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask> write, CancellationToken cancellationToken);

    public HttpContent ToContent() => new BodyContent(this);

    private sealed class FixedBody(ReadOnlyMemory<byte> bytes) : RequestBody
    {
        public override int Length => bytes.Length;

        public override ValueTask WriteAsync(
            Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask> write, CancellationToken cancellationToken) =>
            write(bytes, cancellationToken);
    }

    private sealed class BodyContent(RequestBody body) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
            body.WriteAsync(stream.WriteAsync, cancellationToken).AsTask();

        protected override bool TryComputeLength(out long length)
        {
            length = body.Length;
            return true;
        }
    }
}
