using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>A service with a low open-file limit, which is the common default.</summary>
public sealed class FileLimitTests(SharedChains chains)
{
    private const int Callers = 800;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Full(Part.Program)]
    [Fact]
    public async Task Keep_alive_connections_are_limited_so_that_file_descriptors_remain()
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();
        int port = FreePort.Find();
        string[] few = ["sh", "-c", "ulimit -n 1024; exec \"$@\"", "sh"];
        using Process up = Opsync.StartBehind(few,
        [
            "up", .. (await chains.SmallAsync()).Names, "--data-dir", temp["data"], "--p2p-listen", "none", "--http-listen",
            $"127.0.0.1:{port}",
        ]);
        Task<string> errors = up.StandardError.ReadToEndAsync(Token);
        Assert.NotNull(await up.StandardOutput.ReadLineAsync(Token));
        List<TcpClient> callers = [];
        List<bool> answers = [];
        try
        {
            for (int i = 0; i < Callers; i++)
            {
                callers.Add(new TcpClient());
                answers.Add(await AskAsync(callers[i], port));
            }

            Assert.Equal(512, answers.Count(static a => a));
            callers[0].Dispose();   // frees a slot for the next caller
            await TestTime.UntilAsync(
                async () =>
                {
                    using TcpClient next = new();
                    return await AskAsync(next, port);
                },
                static isIn => isIn);
        }
        finally
        {
            foreach (TcpClient caller in callers) caller.Dispose();
            await Opsync.SignalAsync(up, PosixSignal.SIGTERM);
            await up.WaitForExitAsync(CancellationToken.None);
        }

        string log = await errors;
        Assert.Contains("limit of 1024 allows only 512 HTTP connections", log, StringComparison.Ordinal);
        Assert.Contains("limit of 512 HTTP connections; rejecting new ones", log, StringComparison.Ordinal);
    }

    /// <summary>Requests /readyz and keeps the connection open.</summary>
    private static async Task<bool> AskAsync(TcpClient caller, int port)
    {
        byte[] answer = new byte[1_024];
        try
        {
            if (!caller.Connected) await caller.ConnectAsync("127.0.0.1", port, Token);
            string request = $"GET /readyz HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n\r\n";
            await caller.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request), Token);
            int size = await caller.GetStream().ReadAsync(answer, Token).AsTask().WaitAsync(TestTime.Max, Token);

            // A 503 after a slow readiness check also shows that the connection was accepted.
            return Encoding.ASCII.GetString(answer, 0, size).Split(' ') is ["HTTP/1.1", "200" or "503", ..];
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return false;
        }
    }
}
