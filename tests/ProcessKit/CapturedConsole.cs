using System.Text;

namespace OpSync.ProcessKit;

/// <summary>Captures the console output of the current async flow, isolated from concurrent tests.</summary>
internal sealed class CapturedConsole : IDisposable
{
    private static readonly Writer s_output = new(Console.Out), s_error = new(Console.Error);

    private readonly StringWriter _output = new(), _error = new();

    static CapturedConsole()
    {
        Console.SetOut(s_output);
        Console.SetError(s_error);
    }

    public CapturedConsole() => (s_output.Current, s_error.Current) = (_output, _error);

    public string Output => Read(_output);

    public string Error => Read(_error);

    public void Dispose() => s_output.Current = s_error.Current = null;

    private static string Read(StringWriter text)
    {
        lock (text) return text.ToString();
    }

    /// <summary>Routes each write to the capture of the calling async flow.</summary>
    private sealed class Writer(TextWriter others) : TextWriter
    {
        private readonly AsyncLocal<StringWriter?> _current = new();

        public StringWriter? Current
        {
            set => _current.Value = value;
        }

        public override Encoding Encoding => others.Encoding;

        public override void Write(char value) => Write([value]);

        public override void Write(string? value) => Write(value.AsSpan());

        public override void Write(char[] buffer, int index, int count) => Write(buffer.AsSpan(index, count));

        public override void Write(ReadOnlySpan<char> buffer)
        {
            if (_current.Value is not { } mine) others.Write(buffer);
            else
            {
                lock (mine) mine.Write(buffer);   // several threads may log concurrently
            }
        }
    }
}
