using System.Net;
using System.Text;

namespace OpSync.Silo.Http;

/// <summary>Writes a part of a request to its connection. The bytes are valid only until it completes.</summary>
internal delegate ValueTask BodyWriter(ReadOnlyMemory<byte> bytes, bool isLast, CancellationToken cancellationToken);

/// <summary>The JSON of a call. It may be written more than once, for example after a proxy has asked for credentials.</summary>
internal abstract class RequestBody
{
    /// <summary>Length in bytes.</summary>
    public abstract int Length { get; }

    /// <summary>True if the server has stopped reading the body.</summary>
    public virtual bool IsStalled => false;

    /// <summary>True if the call changes the server, so only its caller may repeat it after a lost connection.</summary>
    public abstract bool IsWrite { get; }

    public static RequestBody Of(string json, bool isWrite = false) => new FixedBody(Encoding.UTF8.GetBytes(json), isWrite);

    public abstract ValueTask WriteAsync(BodyWriter write, CancellationToken cancellationToken);

    public HttpContent ToContent() => new BodyContent(this);

    private sealed class FixedBody(ReadOnlyMemory<byte> bytes, bool isWrite) : RequestBody
    {
        public override int Length => bytes.Length;

        public override bool IsWrite => isWrite;

        public override ValueTask WriteAsync(BodyWriter write, CancellationToken cancellationToken) =>
            write(bytes, isLast: true, cancellationToken);
    }

    private sealed class BodyContent(RequestBody body) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
            body.WriteAsync((bytes, _, token) => stream.WriteAsync(bytes, token), cancellationToken).AsTask();

        protected override bool TryComputeLength(out long length)
        {
            length = body.Length;
            return true;
        }
    }
}
