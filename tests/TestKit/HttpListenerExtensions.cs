using System.Net;
using System.Net.Sockets;

namespace OpSync.TestKit;

/// <summary>Avoids the races of the listener that the test doubles use.</summary>
public static class HttpListenerExtensions
{
    private static readonly TimeSpan ClosedCheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>Returns the next request, or throws once the listener is closed.</summary>
    /// <remarks><see cref="HttpListener.GetContextAsync"/> never completes if it starts while the listener is closing.</remarks>
    public static async Task<HttpListenerContext> AcceptAsync(this HttpListener listener)
    {
        Task<HttpListenerContext> accepting = listener.GetContextAsync();
        while (true)
        {
            await ((Task)accepting).WaitAsync(ClosedCheckInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (accepting.IsCompleted) return await accepting;
            ObjectDisposedException.ThrowIf(!listener.IsListening, listener);
        }
    }

    /// <summary>Stops a listener, and returns once it can be started again.</summary>
    /// <remarks>A child process that another test is starting keeps a copy of the socket until its exec.</remarks>
    public static void StopAndReleasePort(this HttpListener listener, IPEndPoint endPoint)
    {
        listener.Stop();
        Xunit.Assert.True(SpinWait.SpinUntil(() => CanBind(endPoint), TestTime.Max), $"{endPoint} is still in use.");
    }

    private static bool CanBind(IPEndPoint endPoint)
    {
        using Socket probe = new(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(endPoint);
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            return false;
        }
    }
}
